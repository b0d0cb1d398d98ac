import { testReplay } from "./replay.ts";

testReplay(["commands", "libraries", "random", "blocked"]);
