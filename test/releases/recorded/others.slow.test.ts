import { mainRecordings, recordings } from "./recordings.ts";
import { testRestart } from "./restart.ts";

for (const recording of recordings) if (!mainRecordings.includes(recording)) testRestart(recording);
