import { grpcApply, grpcReader } from "./grpc.ts";
import { follow, lead } from "./replication.ts";
import { respApply, respReader } from "./resp.ts";
import { listen } from "./sockets.ts";
import { type StoreName, stores } from "./store.ts";

/**
 * A bare server: the least that a Node.js program must do to serve the benchmarks' loads. It has no validation,
 * TTLs, history, watches, checksums, elections or recovery.
 *
 *     node main.js STORE PORT                                                 one node in memory
 *     node main.js STORE PORT GRPC_PORT FOLDER PEER_PORT LEADER_PEER_PORT     one of three members
 */
const [name, port, grpcPort, folder, peerPort, leaderPort] = process.argv.slice(2);
const store = stores[name as StoreName];

if (folder === undefined) listen(Number(port), (socket) => respReader(socket, store, "master", undefined));
else {
  const [applyResp, applyGrpc] = [respApply(store), grpcApply(store)];
  // A load uses one protocol, and a gRPC message starts with a zero byte.
  const apply = (writes: Buffer): void => (writes[0] === 0 ? applyGrpc(writes) : applyResp(writes));
  const isLeader = peerPort === leaderPort;
  const submit = await (isLeader ? lead : follow)(folder, Number(leaderPort), apply);
  listen(Number(grpcPort), (socket) => grpcReader(socket, submit));
  listen(Number(port), (socket) => respReader(socket, store, isLeader ? "master" : "slave", submit));
}
