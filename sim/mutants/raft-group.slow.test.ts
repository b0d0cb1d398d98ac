import { testCatches } from "./catch-tests.ts";
import { raftGroup } from "./scenarios/raft-group.ts";

testCatches(raftGroup);
