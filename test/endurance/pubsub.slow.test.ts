import { pubsubCases } from "./cases/pubsub.ts";
import { testEndurance } from "./endure.ts";

testEndurance(pubsubCases);
