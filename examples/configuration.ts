/**
 * A program whose configuration changes while it runs. Start it, and change a value in another terminal:
 *
 *     node dist/examples/configuration.js
 *     redis-cli set shop/limits/burst 50
 */
import { KvClient } from "kvorum";
import { z } from "zod";

const schema = z.object({
  title: z.string().default("Shop"),
  limits: z.object({ burst: z.number().positive() }).default({ burst: 10 }),
});

await using client = new KvClient(process.env.KVORUM_CONNECT);
await using config = await client.config("shop/", {
  schema,
  // The schema rejected a new value. The program keeps the last valid configuration.
  onRefused: ({ message }) => console.log(message),
});

// The rest of the program reads `config.current` whenever it needs a value.
console.log(`${config.current.title} begins with a burst of ${config.current.limits.burst}`);
for await (const { title, limits } of config.changes())
  console.log(`${title} continues with a burst of ${limits.burst}`);
