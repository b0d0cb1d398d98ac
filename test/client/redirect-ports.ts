/**
 * Redirects a program's connections from the ports of `npm start` to a test's node, so that the program runs
 * unchanged. Load it with `--import redirect-ports.js?client=PORT&sentinel=PORT`.
 */
import { Socket } from "node:net";

const query = new URL(import.meta.url).searchParams;
const targets = new Map([
  ...[6379, 6380, 6381].map((port) => [port, Number(query.get("client"))] as const),
  ...[26379, 26380, 26381].map((port) => [port, Number(query.get("sentinel"))] as const),
]);

Socket.prototype.connect = new Proxy(Socket.prototype.connect, {
  apply(connect, socket, args: unknown[]) {
    // net.connect passes its arguments as one array. Copy the options, which the caller may keep.
    const list = Array.isArray(args[0]) ? args[0] : args;
    const isPort = typeof list[0] !== "object";
    const port = targets.get(Number(isPort ? list[0] : list[0].port));
    if (port !== undefined) list[0] = isPort ? port : { ...list[0], port };
    return Reflect.apply(connect, socket, args);
  },
});
