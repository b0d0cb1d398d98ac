import { createServer } from "node:http";

/**
 * The peer of the `rest` row: a node:http server that parses each body and sends a constant reply.
 *
 *     node dist/bench/peers/bare-http.js PORT REPLY
 */
const [port, reply] = process.argv.slice(2) as [string, string];
const headers = { "content-type": "application/json", "content-length": Buffer.byteLength(reply) };

createServer((request, response) => {
  const parts: Buffer[] = [];
  request.on("data", (part: Buffer) => parts.push(part));
  request.on("end", () => {
    JSON.parse(Buffer.concat(parts).toString());
    response.writeHead(200, headers).end(reply);
  });
}).listen(Number(port), "127.0.0.1");
