import { firstSeed } from "../../support/seed.ts";
import { declareHandovers } from "./handover.ts";

declareHandovers([firstSeed]);
