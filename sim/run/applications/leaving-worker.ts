import { AbsentWorker, type AbsentWorkerParts } from "../../checkers/applications/absent-worker.ts";
import { SimProcess } from "../../machine/process.ts";
import type { SimWorld } from "../../world/world.ts";
import { clientPort } from "../node-server.ts";
import { Program, type ProgramParts } from "../programs/program.ts";

/** Runs the rounds of an `AbsentWorker`, in a process that is never paused, because it observes the nodes. */
export class LeavingWorker extends Program {
  readonly #worker: AbsentWorker;

  constructor(
    parts: ProgramParts,
    { network }: SimWorld,
    observer: Pick<AbsentWorkerParts, "failed" | "waiters">,
  ) {
    super(parts);
    const { name, scheduler, random, sockets, hosts } = parts;
    this.#worker = new AbsentWorker({
      ...{ random, sockets, ...observer, process: new SimProcess(name, scheduler, random) },
      pickAddress: () => `${random.pick(hosts)}:${clientPort}`,
      isCutOff: (node) => hosts.every((other) => other === node || network.isCut(other, node)),
    });
  }

  protected async work(): Promise<void> {
    await Promise.all([this.#worker.round(), this.#worker.round(), this.#worker.round()]);
    await this.pause(this.random.below(100));
  }
}
