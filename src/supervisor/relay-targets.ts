import type { RelayTarget } from "../peers/actions/machines.ts";
import { withTimeout } from "../platform/retry.ts";
import type { MachineOptions } from "./machine-members.ts";

/** The longest wait for the members' replies, which delays the next report. A later reply counts in the next call. */
const replyMsMax = 1_000;

/** Selects the members that may get a drained machine's clients: those with the same access settings. */
export class RelayTargets {
  readonly #options: Pick<MachineOptions, "logger" | "platform">;
  /** By peer address, the setting that differs; "" if none does. A member that cannot be asked has no entry. */
  readonly #differences = new Map<string, string>();

  constructor(options: Pick<MachineOptions, "logger" | "platform">) {
    this.#options = options;
  }

  /** Returns their client addresses; undefined if the port must be closed, because all members that reply differ. */
  async select(
    members: readonly RelayTarget[],
    differenceAt: (peer: string) => Promise<string | undefined>,
  ): Promise<string[] | undefined> {
    const { logger, platform } = this.#options;
    const checks = members.map(async ({ peer, client }) => {
      try {
        const setting = (await differenceAt(peer)) ?? "";
        if (setting !== "" && setting !== this.#differences.get(peer))
          logger.error(
            `clients are not passed to ${client}, because its ${setting} differs: configure both machines alike, or stop using this machine's address`,
          );
        this.#differences.set(peer, setting);
      } catch {
        this.#differences.delete(peer);
      }
    });
    await withTimeout(platform.clock, replyMsMax, Promise.all(checks));
    const same = members.filter(({ peer }) => this.#differences.get(peer) === "");
    const isRefused = same.length === 0 && members.some(({ peer }) => this.#differences.has(peer));
    return isRefused ? undefined : same.map(({ client }) => client);
  }
}
