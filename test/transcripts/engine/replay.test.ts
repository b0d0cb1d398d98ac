import { testReplay } from "./replay.ts";

testReplay(["costs", "rules"]);
