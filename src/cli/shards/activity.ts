import type { ShardOperation } from "../../protocol/shard-operation.ts";
import type { ShardClient } from "../../remote/shard-client.ts";
import { machineOf } from "../../shards/control/reports.ts";
import { stepText } from "./follow-operation.ts";

/** What the member lists of the shards do not show. */
export interface Activity {
  /** The operation in progress. */
  readonly operation?: ShardOperation;
  /** The machines that have joined, but have no members. */
  readonly emptyMachines?: readonly string[];
}

/** Asks the leader of shard 0. The result is empty if it does not answer. */
export async function activityOf(
  client: Pick<ShardClient, "status" | "machines">,
  shards: readonly { readonly shard: number; readonly members: readonly { readonly id: string }[] }[],
): Promise<Activity> {
  const [operation, machines] = await Promise.all([
    client.status().catch(() => undefined),
    client.machines(),
  ]);
  const used = shards.flatMap(({ shard, members }) => members.map(({ id }) => machineOf(id, shard)));
  const emptyMachines = machines.filter((id) => !used.includes(id));
  return {
    ...(operation?.state === "running" && { operation }),
    ...(emptyMachines.length > 0 && { emptyMachines }),
  };
}

export function activityLines({ operation, emptyMachines }: Activity): string[] {
  const lines: string[] = [];
  if (operation !== undefined) {
    const { kind, drained, percent } = operation;
    const name = drained ? `drain of ${drained.replaceAll(",", ", ")}` : kind;
    const step = stepText(operation).replace(/^./, (letter) => letter.toUpperCase());
    lines.push(`A ${name} is in progress (${percent} %).${step && ` ${step}.`}`);
  }
  if (emptyMachines !== undefined) {
    const advice =
      operation === undefined ? " Run kvorum shard rebalance or kvorum shard split to use them." : "";
    lines.push(`Machines without members: ${emptyMachines.join(", ")}.${advice}`);
  }
  return lines;
}
