import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../support/chance.ts";
import { startRedisFrom, valkey9 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { converse, testBesideRedis } from "../support/server-harness.ts";

/** Compares the commands that Valkey has and Redis lacks. */
testBesideRedis(
  {
    "HSETEX with NX and XX": ["nx", "xx", "nx nx", "nx xx", "xx fnx", "fxx nx", "ex 60 xx"].flatMap(
      (options) => [
        ...["del h", `hsetex h ${options} fields 1 a 1`, "hgetall h"],
        ...["hset h a 2", `hsetex h ${options} fields 1 a 3`, "hgetall h"],
      ],
    ),
    "ZSCAN with NOSCORES": [
      "zadd z 1 a 2 noscores",
      "zscan z 0 noscores",
      "zscan z 0 match noscores",
      "zscan z 0 noscores match a",
    ],
    "the server global and SCRIPT SHOW": [
      `eval "return {server.call('ping'), server == redis}" 0`,
      `function load replace "#!lua name=l\nserver.register_function('f', function() return server.sha1hex('') end)"`,
      ...[
        "fcall f 0",
        'script load "return 1"',
        "script show e0e1f9fabfc9d4800c877a703b823ac0578ff8db",
        "script show x",
      ],
    ],
    "GEOSEARCH with BYPOLYGON": [
      ...Array.from({ length: 200 }, (_, seed) => polygonSearches(new Chance(seed))).flat(),
      ...["x 0 0 1 1", "2 0 0 1 1", "4 0 0 1 1 1 0", "3 0 0 1 1 1 90", "3 0 0 1 1 1 0 fromlonlat 0 0"].map(
        (rest) => `geosearch g bypolygon ${rest}`,
      ),
    ],
    "BITCOUNT without an end": [
      "set b text",
      "bitcount b 1",
      "bitcount b -1",
      "bitcount b 9",
      "bitcount b x",
    ],
    "SHUTDOWN options that are rejected": ["shutdown failover", "shutdown safe abort"],
    "key permissions without a pattern": [
      "acl setuser u %R +get",
      'acl dryrun u get ""',
      "acl dryrun u get k",
      "acl setuser u %Rk",
      "acl deluser u",
    ],
    "sizes of stream nodes and sparse HyperLogLogs": [
      ...[
        [1, 4096],
        [7, 4096],
        [100, 80],
        [100, 4096],
      ].flatMap(([entries, bytes]) => [
        `config set stream-node-max-entries ${entries} stream-node-max-bytes ${bytes}`,
        "config get stream-node-max-entries",
        ...Array.from({ length: 130 }, (_, i) => `xadd s ${i + 1} field value`),
        ...["xtrim s minid ~ 13", "xtrim s maxlen ~ 3", "del s"],
      ]),
      ...[0, 30, 3000].flatMap((bytes) => [
        `config set hll-sparse-max-bytes ${bytes}`,
        ...["pfadd p a", "strlen p", "pfadd p b c d e f g", "strlen p", "pfcount p", "del p"],
      ]),
    ],
    "BGSAVE CANCEL without a snapshot": ["bgsave cancel", "bgsave cancel schedule"],
    "COMMANDLOG and CLIENT CAPA": [
      ...["commandlog", "commandlog get 1", "commandlog get -2 x", "commandlog get 1 x", "commandlog len x"],
      ...["commandlog reset x", "client capa", "client capa redirect unknown"],
      "config set commandlog-execution-slower-than -1 commandlog-large-request-max-len 2",
      "config get slowlog-log-slower-than",
      ...["commandlog reset slow", "commandlog len SLOW"],
      "config set commandlog-request-larger-than 40 commandlog-reply-larger-than 30",
      ...["commandlog reset large-request", "commandlog reset large-reply"],
      ...["a", "b", "c"].map((key) => `set ${key} ${"v".repeat(200)}`),
      ...["get a", "get nothing"],
      "commandlog get 5 large-reply",
      "commandlog get -1 large-request",
      "config set commandlog-request-larger-than -1 commandlog-reply-larger-than -1",
      ...["commandlog reset large-request", "commandlog len large-request"],
    ],
  },
  valkey9,
);

/** Searches random places with a random polygon, which may be concave or cross itself. */
function polygonSearches(chance: Chance): string[] {
  const degrees = chance.pick([0.01, 1, 40]);
  const corner = [chance.below(320) - 180, chance.below(130) - 85];
  const point = (): string => corner.map((start) => start + (degrees * chance.below(1e6)) / 1e6).join(" ");
  const vertices = Array.from({ length: 3 + chance.below(8) }, point);
  const polygon = `bypolygon ${vertices.length} ${vertices.join(" ")}`;
  return [
    "del g",
    `geoadd g ${Array.from({ length: 30 }, (_, i) => `${point()} m${i}`).join(" ")}`,
    `geosearch g ${polygon} asc withdist`,
    `geosearchstore stored g ${polygon} desc count 3`,
    "zrange stored 0 -1",
  ];
}

test("CLIENT INFO shows the capabilities that a client has declared", valkey9, async () => {
  await using theirs = await startRedisFrom(valkey9.path);
  await using ours = await LiveServer.start();
  const lines = ["client capa unknown", "client info", "client capa unknown REDIRECT", "client info"];
  for (const { port } of [theirs, ours])
    assert.deepEqual((await converse(port, lines)).match(/capa=\w+/g), ["capa=r"]);
});
