import { recordings, richestRecordings } from "./recordings.ts";
import { testRestart } from "./restart.ts";

for (const recording of recordings) if (!richestRecordings.includes(recording)) testRestart(recording);
