import type { CommandDefinition } from "../../definition.ts";
import { family } from "../../family.ts";

/** The fields shared by the radius searches that can store their result. */
const searchesAndStores = {
  flags: ["write", "denyoom", "movablekeys"],
  keys: [1, 1, 1],
  storeOptions: ["STORE", "STOREDIST"],
  keyUse: ["RO access"],
  reaches: "destinations",
  cost: "data",
  growth: "result",
  complexity:
    "O(N + log M) where N is the number of members in the cells that cover the area and M the size of the index",
} as const;

export const geoDefinitions: readonly CommandDefinition[] = family("geo", [
  {
    name: "geoadd",
    arity: -5,
    flags: ["write", "denyoom"],
    keys: [1, 1, 1],
    keyUse: ["RW update"],
    cost: "request",
    hasShortReply: true,
    since: "3.2.0",
    summary: "Adds members with their coordinates to a geospatial index, or updates their coordinates",
    complexity: "O(log N) for each member where N is the size of the index",
    syntax: "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
  },
  {
    name: "geodist",
    arity: -4,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "3.2.0",
    summary: "Computes the distance between two members",
    complexity: "O(1)",
    syntax: "key member1 member2 [M | KM | FT | MI]",
  },
  {
    name: "geohash",
    arity: -2,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "3.2.0",
    summary: "Gets the standard geohash strings of members",
    complexity: "O(1) for each member",
    syntax: "key [member [member ...]]",
  },
  {
    name: "geopos",
    arity: -2,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "3.2.0",
    summary: "Gets the longitudes and latitudes of members",
    complexity: "O(1) for each member",
    syntax: "key [member [member ...]]",
  },
  {
    name: "geosearch",
    arity: -7,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "6.2.0",
    summary: "Finds the members within a circle, a box or a polygon",
    complexity:
      "O(N + log M) where N is the number of members in the cells that cover the area and M the size of the index",
    syntax:
      "key <<FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI>> | BYPOLYGON count longitude latitude longitude latitude longitude latitude [longitude latitude ...]> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
  },
  {
    name: "geosearchstore",
    arity: -8,
    flags: ["write", "denyoom"],
    keys: [1, 2, 1],
    keyUse: ["OW update", "RO access"],
    cost: "data",
    growth: "result",
    since: "6.2.0",
    summary: "Stores the members within a circle, a box or a polygon as a new sorted set",
    complexity:
      "O(N + log M) where N is the number of members in the cells that cover the area and M the size of the index",
    syntax:
      "destination source <<FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI>> | BYPOLYGON count longitude latitude longitude latitude longitude latitude [longitude latitude ...]> [ASC | DESC] [COUNT count [ANY]] [STOREDIST]",
  },
  {
    ...searchesAndStores,
    name: "georadius",
    arity: -6,
    since: "3.2.0",
    summary: "Finds the members within a radius of a point, and can store them",
    syntax:
      "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] [STORE key] [STOREDIST key]",
  },
  {
    name: "georadius_ro",
    arity: -6,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "3.2.10",
    summary: "Finds the members within a radius of a point",
    complexity:
      "O(N + log M) where N is the number of members in the cells that cover the area and M the size of the index",
    syntax:
      "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
  },
  {
    ...searchesAndStores,
    name: "georadiusbymember",
    arity: -5,
    since: "3.2.0",
    summary: "Finds the members within a radius of a member, and can store them",
    syntax:
      "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] [STORE key] [STOREDIST key]",
  },
  {
    name: "georadiusbymember_ro",
    arity: -5,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "3.2.10",
    summary: "Finds the members within a radius of a member",
    complexity:
      "O(N + log M) where N is the number of members in the cells that cover the area and M the size of the index",
    syntax:
      "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
  },
]);
