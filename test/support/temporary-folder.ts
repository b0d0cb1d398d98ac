import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** A temporary directory for one test. Disposing of it deletes it. */
export class TemporaryFolder {
  readonly path: string = mkdtempSync(join(tmpdir(), "kvorum-test-"));

  [Symbol.dispose](): void {
    rmSync(this.path, { recursive: true, force: true, maxRetries: 3 });
  }
}
