import { setTimeout as pause } from "node:timers/promises";
import { ask, fieldOf, textOf } from "./ask.ts";

const lookMs = 100;

/** Takes a snapshot in the background and waits until it is complete. */
export async function takeSnapshot(port: number): Promise<void> {
  await ask(port, "BGSAVE");
  await until(port, ["rdb_bgsave_in_progress"], "rdb_last_bgsave_status");
}

/** Compacts all data into a snapshot, so that the log contains only later writes. */
export async function foldLog(port: number): Promise<void> {
  if (textOf(String(await ask(port, "INFO", "server")), "kvorum_version") !== undefined) {
    await ask(port, "SAVE");
    return;
  }
  await ask(port, "BGREWRITEAOF");
  await until(port, ["aof_rewrite_scheduled", "aof_rewrite_in_progress"], "aof_last_bgrewrite_status");
}

/** Waits until all `running` INFO fields are 0, then throws unless the `status` field is "ok". */
async function until(port: number, running: readonly string[], status: string): Promise<void> {
  for (;;) {
    await pause(lookMs);
    const info = String(await ask(port, "INFO", "persistence"));
    if (running.some((field) => fieldOf(info, field) !== 0)) continue;
    const end = textOf(info, status);
    if (end !== "ok") throw new Error(`the snapshot failed: ${status} is ${end}`);
    return;
  }
}

/** A measurement continues for this long after a snapshot, because servers free the previous one in the background. */
export const snapshotCleanupMs = 1_000;
