import type { Address, ListenAddress } from "../../base/address.ts";
import { nodeIdExpected, nodeIdPattern } from "../../base/node-id.ts";
import type { Definition } from "../definition.ts";
import { formatListenAddress, httpAddresses, peerAddresses } from "../listen-addresses.ts";
import * as types from "../types.ts";

/** Settings for the node's ID and its listen and advertised addresses. */
export class NetworkSettings {
  readonly id: Definition<string> = {
    name: "id",
    type: types.text(nodeIdPattern, nodeIdExpected),
    default: "n1",
    scope: "start",
    perMember: "identity",
    placeholder: "ID",
    help: "name of this node",
  };
  readonly listen: Definition<Address> = {
    name: "listen",
    type: types.address,
    default: "127.0.0.1:6379",
    scope: "start",
    perMember: "listen",
    help: "address for clients; port 0 selects any free port",
  };
  readonly unixSocket: Definition<string> = {
    name: "unixsocket",
    type: types.file,
    default: "",
    scope: "start",
    perMember: "socket",
    isHomeOnly: true,
    isHidden: false,
    help: "also accept clients on this Unix domain socket, without TLS; empty: disabled",
  };
  readonly unixSocketMode: Definition<number> = {
    name: "unixsocketperm",
    type: types.fileMode,
    default: "0",
    scope: "start",
    isHidden: false,
    help: "permissions of that socket in octal, such as 770; 0: determined by the umask",
  };
  readonly peerListen: Definition<ListenAddress | ""> = {
    name: "peer-listen",
    type: peerAddresses,
    default: "",
    scope: "start",
    perMember: "listen",
    help: "addresses for other members; empty: the client port + 10000, lowered in steps of 19000 until it is under 32768",
  };
  readonly announce: Definition<Address | ""> = {
    name: "announce",
    type: types.optionalAddress,
    default: "",
    scope: "start",
    perMember: "announce",
    help: "address to advertise for --listen, if others reach it at a different one; its host is also advertised to members",
  };
  readonly peerAnnounce: Definition<Address | ""> = {
    name: "peer-announce",
    type: types.optionalAddress,
    default: "",
    scope: "start",
    perMember: "announce",
    help: "address to advertise for --peer-listen, if members reach it at a different one, such as a published container port",
  };
  readonly clusterClientListen: Definition<Address | ""> = {
    name: "cluster-client-listen",
    type: types.optionalAddress,
    default: "",
    scope: "start",
    perMember: "listen",
    help: "address to which a sharded cluster directs Redis Cluster clients; empty: with --shards, the client port + 5555",
  };
  readonly clusterClientAnnounce: Definition<Address | ""> = {
    name: "cluster-client-announce",
    type: types.optionalAddress,
    default: "",
    scope: "start",
    perMember: "announce",
    help: "address to advertise for --cluster-client-listen, such as a published container port",
  };
  readonly etcdListen: Definition<ListenAddress | ""> = {
    name: "etcd-listen",
    type: httpAddresses,
    default: "",
    scope: "start",
    perMember: "listen",
    isHomeOnly: true,
    help: "addresses for etcd clients, such as 127.0.0.1:2379; empty: disabled",
  };
  readonly etcdAnnounce: Definition<Address | ""> = {
    name: "etcd-announce",
    type: types.optionalAddress,
    default: "",
    scope: "start",
    perMember: "announce",
    isHomeOnly: true,
    help: "address to advertise for --etcd-listen; some etcd clients connect to the advertised address",
  };
  readonly httpListen: Definition<Address | ""> = {
    name: "http-listen",
    type: { ...types.optionalAddressOrPort, format: (value) => value && formatListenAddress(value) },
    default: "",
    scope: "start",
    perMember: "listen",
    help: "address for the dashboard, /metrics, /healthz and /readyz, such as 127.0.0.1:8379; empty: disabled",
  };
  readonly httpAnnounce: Definition<Address | ""> = {
    name: "http-announce",
    type: types.optionalAddress,
    default: "",
    scope: "start",
    perMember: "announce",
    help: "address to advertise for --http-listen; the dashboard fails over to it when another member is down",
  };
  readonly metricsListen: Definition<ListenAddress | ""> = {
    name: "metrics-listen",
    type: httpAddresses,
    default: "",
    scope: "start",
    perMember: "listen",
    help: "addresses for /metrics, including etcd's, and the health checks, without access to keys; empty: disabled",
  };
  readonly metricsPlain: Definition<boolean> = {
    name: "metrics-plain",
    type: types.boolean,
    default: "false",
    scope: "start",
    help: "accept connections without TLS on --metrics-listen, regardless of --tls-plain",
  };
  readonly restListen: Definition<Address | ""> = {
    name: "rest-listen",
    type: types.optionalAddressOrPort,
    default: "",
    scope: "start",
    perMember: "listen",
    help: "address for Redis commands over HTTP (the REST API of Upstash), such as 127.0.0.1:8079; empty: disabled",
  };
  readonly sentinelListen: Definition<Address | ""> = {
    name: "sentinel-listen",
    type: types.optionalAddressOrPort,
    default: "",
    scope: "start",
    perMember: "listen",
    isHomeOnly: true,
    help: "address for Redis Sentinel clients, such as 127.0.0.1:26379; empty: disabled",
  };
  readonly sentinelAnnounce: Definition<Address | ""> = {
    name: "sentinel-announce",
    type: types.optionalAddress,
    default: "",
    scope: "start",
    perMember: "announce",
    isHomeOnly: true,
    help: "address to advertise for --sentinel-listen",
  };
  readonly sentinelName: Definition<string> = {
    name: "sentinel-name",
    type: types.text(/^[\w.-]{1,64}$/, "up to 64 letters, digits, dots, dashes and underscores"),
    default: "mymaster",
    scope: "start",
    placeholder: "NAME",
    help: "master name by which Sentinel clients ask for the leader",
  };
  readonly sentinelAuth: Definition<boolean> = {
    name: "sentinel-auth",
    type: types.yesOrNo,
    default: "yes",
    scope: "start",
    help: "whether Sentinel clients must authenticate if Redis clients must; no: anyone may discover the members",
  };
}
