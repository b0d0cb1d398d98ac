import { richestRecordings } from "./recordings.ts";
import { testRestart } from "./restart.ts";

for (const recording of richestRecordings) testRestart(recording);
