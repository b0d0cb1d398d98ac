import { LoggedProcess } from "../../test/support/managed-process.ts";
import { type Cores, pinned } from "../programs.ts";

const stopMsMax = 10_000;

/** A server process. */
export class Program extends LoggedProcess {
  constructor(cores: Cores, command: readonly string[]) {
    super(pinned(cores, command));
  }

  /** Stops the server. A slow shutdown ends with SIGKILL and is no error, since the measurement is complete. */
  async shutDown(): Promise<void> {
    await this.stop(stopMsMax).catch(() => {});
  }
}
