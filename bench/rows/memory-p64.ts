import type { Row } from "../row.ts";
import { throughputRow } from "./throughput.ts";

export const memoryP64: Row = throughputRow({
  name: "memory-p64",
  pipeline: 64,
  requests: 800_000,
});
