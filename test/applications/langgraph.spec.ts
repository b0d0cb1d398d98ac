import { RedisSaver } from "@langchain/langgraph-checkpoint-redis";
import { validate } from "@langchain/langgraph-checkpoint-validation";
import { KvClient } from "../../src/client/api/client.ts";

// langgraph.slow.test.ts starts a node and runs this file with Vitest.
const address = process.env.KVORUM_CONNECT!;

validate({
  checkpointerName: "@langchain/langgraph-checkpoint-redis",
  async createCheckpointer() {
    await using client = new KvClient(address);
    await client.call("FLUSHALL");
    return await RedisSaver.fromUrl(`redis://${address}`);
  },
  destroyCheckpointer: (saver) => saver.end(),
});
