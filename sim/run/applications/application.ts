import type { Reply } from "../../../src/protocol/reply.ts";
import type { RequestArgument } from "../../../src/protocol/request-encoder.ts";
import { Program, type ProgramParts } from "../programs/program.ts";
import { NumberedCalls } from "./numbered-calls.ts";

/** A program that uses the cluster like an application written for Redis. */
export abstract class Application extends Program {
  protected readonly calls: NumberedCalls;

  constructor(parts: ProgramParts) {
    super(parts);
    const { clock, random } = this;
    this.calls = new NumberedCalls({ client: () => this.client, clock, random, hosts: parts.hosts });
  }

  /** Sends a write that KvClient numbers and retries automatically. */
  protected write(...words: readonly RequestArgument[]): Promise<Reply> {
    return this.client.run({ kind: "write", words, convert: (reply) => reply }, undefined);
  }

  protected read(...words: readonly RequestArgument[]): Promise<Reply> {
    return this.client.run({ kind: "read", words, convert: (reply) => reply }, undefined);
  }
}
