import { testConversations, testLargePrograms } from "./container.ts";
import { bulkPrograms } from "./large-programs.ts";

testLargePrograms(bulkPrograms);
testConversations();
