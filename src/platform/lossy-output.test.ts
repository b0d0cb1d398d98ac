import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { closeSync, constants, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { requireProgram } from "../../test/support/programs.ts";
import { TemporaryFolder } from "../../test/support/temporary-folder.ts";
import { until } from "../../test/support/until.ts";
import { limits } from "../base/limits.ts";
import { LossyOutput } from "./lossy-output.ts";

const mkfifo = requireProgram("mkfifo");

/** A named pipe with both ends held by the test. */
class Pipe {
  readonly #folder = new TemporaryFolder();
  readonly #path = join(this.#folder.path, "pipe");
  #reader: number;
  readonly writer: { readonly fd: number };

  constructor() {
    assert.equal(spawnSync(mkfifo.path, [this.#path]).status, 0);
    this.#reader = this.#open(constants.O_RDONLY | constants.O_NONBLOCK);
    // Open it in blocking mode, as a shell does.
    this.writer = { fd: this.#open(constants.O_WRONLY) };
  }

  #open(flags: number): number {
    return openSync(this.#path, flags);
  }

  read(): string {
    const into = Buffer.alloc(4 * limits.unprintedBytesMax);
    try {
      return into.toString("latin1", 0, readSync(this.#reader, into));
    } catch (error) {
      assert.equal((error as NodeJS.ErrnoException).code, "EAGAIN");
      return "";
    }
  }

  /** Reads until the output matches `pattern`. */
  async readUntil(pattern: RegExp): Promise<string> {
    let text = "";
    await until(() => {
      text += this.read();
      return pattern.test(text);
    });
    return text;
  }

  leave(): void {
    closeSync(this.#reader);
  }

  comeBack(): void {
    this.#reader = this.#open(constants.O_RDONLY | constants.O_NONBLOCK);
  }

  [Symbol.dispose](): void {
    closeSync(this.#reader);
    closeSync(this.writer.fd);
    this.#folder[Symbol.dispose]();
  }
}

function lineOf(number: number): string {
  return `${String(number).padStart(99, "0")}\n`;
}

describe("output to a pipe", mkfifo, () => {
  test("a line is available to the reader when write returns", () => {
    using pipe = new Pipe();
    const output = new LossyOutput(pipe.writer);
    output.write("one\n");
    assert.equal(pipe.read(), "one\n");
  });

  test("a reader that stops never blocks the writer, and later gets whole lines in order", async () => {
    using pipe = new Pipe();
    const losses: string[] = [];
    const output = new LossyOutput(pipe.writer, (lines, code) => {
      losses.push(`${lines} ${code}`);
      output.write("lines are missing here\n");
    });
    const lines = (3 * limits.unprintedBytesMax) / 100;
    for (let i = 0; i < lines; i++) output.write(lineOf(i));
    assert.deepEqual(losses, []);
    const text = await pipe.readUntil(/missing here\n$/);
    const kept = text.split("\n").length - 2;
    const expected = Array.from({ length: kept }, (_, i) => lineOf(i)).join("");
    assert.equal(text, `${expected}lines are missing here\n`);
    assert.ok(kept * 100 >= limits.unprintedBytesMax - 100, `${kept} lines were kept`);
    assert.deepEqual(losses, [`${Math.ceil(lines) - kept} EAGAIN`]);
    output.write("and on\n");
    assert.equal(pipe.read(), "and on\n");
  });

  test("a closed reader is not an error, and the next one gets what was printed meanwhile", async () => {
    using pipe = new Pipe();
    const output = new LossyOutput(pipe.writer);
    pipe.leave();
    output.write("nobody reads this yet\n");
    pipe.comeBack();
    assert.equal(await pipe.readUntil(/\n$/), "nobody reads this yet\n");
  });
});
