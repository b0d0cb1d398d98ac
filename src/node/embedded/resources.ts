import type { Address } from "../../base/address.ts";
import { type Clock, systemClock, type Timer, yieldToEventLoop } from "../../platform/clock.ts";
import { type ConnectOptions, type DialledStream, systemDialer } from "../../platform/net/net-connect.ts";
import { ClosableNet } from "../../platform/net/net-system.ts";
import { type Platform, systemPlatform } from "../../platform/platform.ts";

/**
 * Tracks the sockets and timers of one node. The operating system releases them when a process exits, but an
 * embedded node ends while its process continues.
 */
export class Resources {
  /** The platform whose sockets and timers are tracked. */
  readonly platform: Platform;
  readonly #net = new ClosableNet();
  /** The outgoing connections, with their destinations. */
  readonly #outgoing = new Map<DialledStream, Address>();
  readonly #timers = new Set<Timer>();
  #isReachable: (address: Address) => boolean;
  #isReleased = false;

  /** Outgoing connections fail while `isReachable` returns false for their destination. */
  constructor(isReachable: (address: Address) => boolean = () => true) {
    this.#isReachable = isReachable;
    const clock: Clock = {
      ...systemClock,
      get movedMs() {
        return systemClock.movedMs!;
      },
      after: (delayMs, task, keepsAlive) => {
        const fire = (): void => {
          timer.cancel();
          task();
        };
        const timer = this.#track(systemClock.after(delayMs, fire, keepsAlive));
        return timer;
      },
      every: (intervalMs, task) => this.#track(systemClock.every(intervalMs, task)),
    };
    const dialer = { connect: (options: ConnectOptions) => this.#connect(options) };
    // The heap belongs to the host program, so the node must not force garbage collections.
    const process = { ...systemPlatform.process, heap: undefined };
    this.platform = { ...systemPlatform, process, clock, net: this.#net, dialer };
  }

  /** Closes the outgoing connections whose destination has become unreachable. */
  closeUnreachable(): void {
    for (const [stream, address] of this.#outgoing) if (!this.#isReachable(address)) stream.destroy();
  }

  /** Closes all ports and connections immediately, and prevents new outgoing connections. */
  disconnect(): void {
    this.#isReachable = () => false;
    this.closeUnreachable();
    this.#net.closeAll();
  }

  /** Closes all sockets and cancels all timers. Resolves when Node.js has released their handles. */
  async release(): Promise<void> {
    this.#isReleased = true;
    this.disconnect();
    for (const timer of this.#timers) timer.cancel();
    // Handles are released in the last phase of an event loop iteration, after the immediate callbacks.
    await yieldToEventLoop(systemClock);
    await yieldToEventLoop(systemClock);
  }

  #track(timer: Timer): Timer {
    const tracked: Timer = {
      cancel: () => {
        this.#timers.delete(tracked);
        timer.cancel();
      },
    };
    if (this.#isReleased) timer.cancel();
    else this.#timers.add(tracked);
    return tracked;
  }

  #connect(options: ConnectOptions): DialledStream {
    const { handler } = options;
    const stream = systemDialer.connect({
      ...options,
      handler: {
        connected: () => handler.connected(),
        received: (buffer, length) => handler.received(buffer, length),
        drained: () => handler.drained(),
        ended: () => handler.ended(),
        closed: (error) => {
          this.#outgoing.delete(stream);
          handler.closed(error);
        },
      },
    });
    this.#outgoing.set(stream, options);
    // The connection attempt begins in the next tick, so the destination does not notice it.
    if (!this.#isReachable(options)) stream.destroy();
    return stream;
  }
}
