import { mainRecordings } from "./recordings.ts";
import { testRestart } from "./restart.ts";

for (const recording of mainRecordings) testRestart(recording);
