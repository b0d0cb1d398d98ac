import type { OutputLimit, Settings } from "../../settings.ts";
import type { Change, Parameter } from "./parameters.ts";
import { readMemory, readNumber } from "./values.ts";

/** `client-output-buffer-limit`: a class of clients, then its hard limit, soft limit and seconds; several classes in a row. */
export const outputLimitParameter: Parameter = {
  name: "client-output-buffer-limit",
  read: ({ settings }) => classes.map((name) => `${name} ${shown(settings.outputLimits[name])}`).join(" "),
  change,
};

type ClientClass = keyof Settings["outputLimits"];

const classes: readonly ClientClass[] = ["normal", "slave", "pubsub"];

function shown({ hardBytes, softBytes, softMs }: OutputLimit): string {
  return `${hardBytes} ${softBytes} ${softMs / 1000}`;
}

function change(text: string, { outputLimits }: Settings): Change {
  const words = text.split(/\s+/).filter((word) => word !== "");
  if (words.length % 4 !== 0) return "Wrong number of arguments in buffer limit configuration.";
  const changed: Partial<Record<ClientClass, OutputLimit>> = {};
  for (let i = 0; i < words.length; i += 4) {
    const word = words[i]!.toLowerCase();
    const name = classes.find((known) => known === (word === "replica" ? "slave" : word));
    if (name === undefined) return "Invalid client class specified in buffer limit configuration.";
    const limit = limitOf(words.slice(i + 1, i + 4));
    if (limit === undefined)
      return "Error in hard, soft or soft_seconds setting in buffer limit configuration.";
    changed[name] = limit;
  }
  return () => void Object.assign(outputLimits, changed);
}

function limitOf([hard, soft, seconds]: readonly string[]): OutputLimit | undefined {
  const [hardBytes, softBytes] = [readMemory(hard!), readMemory(soft!)];
  const wait = readNumber(seconds!, 0, 2 ** 31 - 1);
  if ("problem" in hardBytes || "problem" in softBytes || "problem" in wait) return undefined;
  return { hardBytes: hardBytes.value, softBytes: softBytes.value, softMs: wait.value * 1000 };
}
