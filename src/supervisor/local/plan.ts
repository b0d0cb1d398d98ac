import { join } from "node:path";
import { type Address, formatAddress, parseAddress } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { nodeIdPattern } from "../../base/node-id.ts";
import { type Identity, readIdentity } from "../../log/directory/identity.ts";
import { shardDirectory } from "../../log/directory/shard-directories.ts";
import { isCode, listIfExists } from "../../log/file-helpers.ts";
import { decodeMemberMetadata, peerPortFor } from "../../peers/member-metadata.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import { MachineFiles } from "../machine-files.ts";

/** A node that `kvorum cluster` will start. */
export interface PlannedNode {
  readonly id: string;
  readonly client: Address;
  readonly peer: Address;
  readonly data: string;
}

export interface ClusterPlan {
  readonly nodes: readonly PlannedNode[];
  /** Nodes in the directory that joined the cluster later. The user starts them with `kvorum start`. */
  readonly others: readonly string[];
  /** The number of shards. `nodes` are the members of shard 0, and each has one of every other shard beside it. */
  readonly shards: number;
  readonly isNew: boolean;
}

export interface PlanOptions {
  /** The command that runs kvorum, for advice in errors. */
  readonly program: string;
  readonly directory: string;
  /** The number of nodes. Defaults to the number found in the directory, or 3 if it is empty. */
  readonly nodes: number | undefined;
  /** The number of shards. Defaults to the number found in the directory, or 1 if it is empty. */
  readonly shards: number | undefined;
  /** The first node's client port. Defaults to the port recorded in the directory, or 6379 if it is empty. */
  readonly basePort: number | undefined;
}

const defaultNodes = 3;
export const defaultPort = 6379;

/**
 * Determines which nodes to start: the initial members of the cluster stored in the directory, or new nodes
 * if it is empty. Throws `KvorumError` if the directory conflicts with the options.
 */
export async function planCluster(options: PlanOptions): Promise<ClusterPlan> {
  const found = await nodesIn(options.directory);
  const bound = [...found].filter(([, { isUnbound }]) => !isUnbound);
  if (bound.length === 0)
    return { nodes: newNodes(options), others: [], shards: options.shards ?? 1, isNew: true };
  const founders = foundersOf(options, bound);
  const nodes = founders.map(({ id, about }) => plannedNode(options.directory, id, about));
  rejectMismatch(options, nodes);
  const others = [...found.keys()].filter((id) => nodes.every((node) => node.id !== id));
  const stored = await shardsIn(nodes);
  const { shards = stored } = options;
  if (shards < stored)
    throw new KvorumError(
      "ERR",
      `${options.directory} holds ${stored} shards: omit --shards and then run kvorum shard merge, or choose another --dir`,
    );
  return { nodes, others, shards, isNew: false };
}

/** Counts the shards whose members have data in the directories of `nodes`. */
async function shardsIn(nodes: readonly PlannedNode[]): Promise<number> {
  const shards = new Set([homeShard]);
  for (const { data } of nodes)
    for (const shard of await new MachineFiles(systemDisk, data).shards())
      if ((await identityIn(shardDirectory(data, shard)))?.group !== undefined) shards.add(shard);
  return shards.size;
}

/** Returns the value of the --cluster flag for the planned nodes. */
export function listOf({ nodes }: ClusterPlan): string {
  return nodes.map(({ id, peer }) => `${id}=${formatAddress(peer)}`).join(",");
}

function newNodes({ directory, nodes = defaultNodes, basePort = defaultPort }: PlanOptions): PlannedNode[] {
  return Array.from({ length: nodes }, (_, i) => {
    const client = { host: "127.0.0.1", port: basePort + i };
    const id = `n${i + 1}`;
    return { id, client, peer: { ...client, port: peerPortFor(client.port) }, data: join(directory, id) };
  });
}

/** Returns the identity of each node that has a data directory under `directory`, by node ID. */
async function nodesIn(directory: string): Promise<Map<string, Identity>> {
  const nodes = new Map<string, Identity>();
  for (const name of (await listIfExists(systemDisk, directory)).sort()) {
    const identity = nodeIdPattern.test(name) ? await identityIn(join(directory, name)) : undefined;
    if (identity !== undefined) nodes.set(name, identity);
  }
  return nodes;
}

/** Reads the node identity in a data directory. Returns undefined if the path is not a data directory. */
async function identityIn(directory: string): Promise<Identity | undefined> {
  try {
    return await readIdentity(systemDisk, directory);
  } catch (error) {
    if (isCode(error, "ENOENT", "ENOTDIR")) return undefined;
    throw error;
  }
}

function foundersOf(
  { directory, program }: PlanOptions,
  bound: readonly (readonly [string, Identity])[],
): NonNullable<Identity["founders"]> {
  const [[name, first]] = bound as [[string, Identity]];
  const foreign = bound.find(([, { clusterId }]) => clusterId !== first.clusterId);
  if (foreign !== undefined)
    throw new KvorumError(
      "ERR",
      `${directory} holds nodes of different clusters (${name}, ${foreign[0]}): choose another --dir`,
    );
  for (const [, { founders = [] }] of bound) if (founders.length > 0) return founders;
  const own = `${program} start`;
  throw new KvorumError(
    "ERR",
    `${join(directory, name)} holds a standalone node: run it with \`${own}${name === "n1" ? "" : ` --id ${name}`}\`, or choose another --dir for the cluster`,
  );
}

function plannedNode(directory: string, id: string, about: string): PlannedNode {
  const known = decodeMemberMetadata(about);
  const [client, peer] = [parseAddress(known?.client ?? ""), parseAddress(known?.peer ?? "")];
  if (client === undefined || peer === undefined)
    throw new KvorumError("ERR", `${directory}: the address of ${id} is not known; choose another --dir`);
  return { id, client, peer, data: join(directory, id) };
}

function rejectMismatch({ directory, nodes, basePort }: PlanOptions, found: readonly PlannedNode[]): void {
  const holds = `${directory} holds a cluster of ${found.length} nodes (${found.map(({ id }) => id).join(", ")})`;
  if (nodes !== undefined && nodes !== found.length)
    throw new KvorumError(
      "ERR",
      `${holds}, not ${nodes}: omit --nodes, or choose another --dir; kvorum start --join adds a node`,
    );
  const port = found[0]!.client.port;
  if (basePort !== undefined && basePort !== port)
    throw new KvorumError(
      "ERR",
      `${holds}, with base port ${port}: omit --base-port, or choose another --dir`,
    );
}
