/**
 * An HTTP service whose instances discover each other. Start it in several terminals, then stop one. The others notice immediately,
 * or after three seconds if it was killed.
 *
 *     node dist/examples/service-registry.js
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { KvClient } from "kvorum";

const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());

const server = createServer((_request, response) => response.end("hello\n")).listen(0, "127.0.0.1");
await once(server, "listening");
const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;

await using client = new KvClient(process.env.KVORUM_CONNECT);
const greeter = client.service("greeter");
const registration = await greeter.register({ address }, { ttl: 3_000 });
console.log(`${address} is there`);

// Callers of the service follow the same list to choose an instance for each request.
for await (const instances of greeter.instances(stop.signal))
  console.log(`running: ${instances.map((instance) => instance.address).join(" ")}`);

await registration.close();
server.close();
