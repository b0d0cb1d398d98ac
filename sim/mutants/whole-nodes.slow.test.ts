import { testCatches } from "./catch-tests.ts";
import { wholeNodes } from "./scenarios/whole-nodes.ts";

testCatches(wholeNodes);
