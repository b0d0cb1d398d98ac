import type { Socket } from "node:net";
import { respReader } from "./resp.ts";
import { listen, listenTls, type Reader } from "./sockets.ts";
import { type StoreName, stores } from "./store.ts";

/**
 * A bare in-memory server with a second port for TLS.
 *
 *     node main-tls.js STORE PORT TLS_PORT CERTIFICATE_FOLDER
 */
const [name, port, tlsPort, folder] = process.argv.slice(2);
const readerOf = (socket: Socket): Reader =>
  respReader(socket, stores[name as StoreName], "master", undefined);

listenTls(Number(tlsPort), folder!, readerOf);
listen(Number(port), readerOf);
