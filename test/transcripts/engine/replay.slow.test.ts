import { testReplay } from "./replay.ts";

testReplay(["random"]);
