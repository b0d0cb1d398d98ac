import { Signal } from "../parts/signal.ts";

/**
 * Who is logged in. The browser keeps that for this tab alone, and sends it in a header that the page sets itself: another site's page
 * cannot have it sent, as it could with a cookie.
 */
class Login extends Signal {
  /** The page asks for name and password. */
  isAsking = false;
  #credentials = sessionStorage.getItem("credentials") ?? "";

  /** Name and password in the form of HTTP's Basic authentication; "": nobody is logged in. */
  get credentials(): string {
    return this.#credentials;
  }

  get user(): string {
    if (this.#credentials === "") return "";
    const bytes = Uint8Array.from(atob(this.#credentials), (char) => char.charCodeAt(0));
    return new TextDecoder().decode(bytes).split(":", 1)[0]!;
  }

  ask(isAsking: boolean): void {
    this.isAsking = isAsking;
    this.changed();
  }

  end(): void {
    this.keep("");
  }

  keep(credentials: string): void {
    this.#credentials = credentials;
    sessionStorage.setItem("credentials", credentials);
    this.changed();
  }
}

export const login = new Login();
