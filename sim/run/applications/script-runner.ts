import { KvClientError } from "../../../src/client/errors.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import type { ScriptChecker } from "../../checkers/applications/scripts.ts";
import type { ProgramParts } from "../programs/program.ts";
import { Application } from "./application.ts";

/** The key that counts the runs of the script. */
export const runsKey = "runs";
export const accountKeys: readonly string[] = ["account0", "account1", "account2", "account3"];
const drawnKey = "drawn";

/** Runs scripts that change several keys, which they choose at random. */
export class ScriptRunner extends Application {
  readonly #scripts: ScriptChecker;
  #loaded: Reply | undefined;

  constructor(parts: ProgramParts, scripts: ScriptChecker) {
    super(parts);
    this.#scripts = scripts;
  }

  protected async work(): Promise<void> {
    const { random } = this;
    if (random.chance(0.3)) await this.#look();
    else await this.#transfer();
    await this.pause(random.below(300));
  }

  async #look(): Promise<void> {
    if (this.random.chance(0.5)) await this.read("EVAL_RO", looking, accountKeys.length, ...accountKeys);
    const accounts = (await this.read("MGET", ...accountKeys)) as readonly (string | null)[];
    this.#scripts.saw(accounts.map(Number), this.name);
  }

  async #transfer(): Promise<void> {
    const { random } = this;
    const keys = [runsKey, drawnKey, ...accountKeys];
    const rest = [keys.length, ...keys, 1 + random.below(100)];
    if (random.chance(0.2)) this.#loaded = await this.write("SCRIPT", "LOAD", transferring);
    const isLoaded = this.#loaded !== undefined && random.chance(0.5);
    try {
      const number = isLoaded
        ? await this.write("EVALSHA", String(this.#loaded), ...rest)
        : await this.write("EVAL", transferring, ...rest);
      this.#scripts.ran(Number(number), this.name);
    } catch (error) {
      const { code, applied } = error as KvClientError;
      if (code === "NOSCRIPT") this.#scripts.missed(this.name);
      if (!(error instanceof KvClientError) || applied !== "no") this.#scripts.asked();
      throw error;
    }
  }
}

const transferring = `
local from, to = KEYS[math.random(3, #KEYS)], KEYS[math.random(3, #KEYS)]
redis.call('DECRBY', from, ARGV[1])
for _ = 1, 3 do redis.call('SADD', KEYS[2], math.random(1, 200)) end
if math.random() < 0.5 then redis.call('SPOP', KEYS[2]) end
redis.call('INCRBY', to, ARGV[1])
return redis.call('INCR', KEYS[1])`;

/** A read-only script that uses random numbers, which must not affect those that writing scripts get. */
const looking = "return redis.call('GET', KEYS[math.random(1, #KEYS)])";
