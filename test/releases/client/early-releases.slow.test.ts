import { releases } from "../../support/old-release.ts";
import { declareTests, splitIndex } from "./declare-tests.ts";

declareTests(releases.slice(0, splitIndex));
