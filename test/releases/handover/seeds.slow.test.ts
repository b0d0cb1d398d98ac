import { firstSeed } from "../../support/seed.ts";
import { testSize } from "../../support/test-size.ts";
import { declareHandovers } from "./handover.ts";

declareHandovers(Array.from({ length: testSize(2, 50) }, (_, i) => firstSeed + 1 + i));
