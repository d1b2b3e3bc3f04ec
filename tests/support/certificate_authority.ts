/**
 * Creates certificates for tests with OpenSSL. They are created during the test: a certificate contains the address of
 * its server, which is not known before.
 */
import { Credentials, type CredentialTexts } from "../../lib/protocol/wire/credentials.ts";
import { needs } from "./permission.ts";

/** Ignores tests that make certificates, unless OpenSSL 3 is available. */
export const needsOpenssl: { ignore: boolean } = (() => {
  const needed = needs("net", "read", "write", "run", "env");
  if (needed.ignore || hasOpenssl()) return needed;
  console.info("Some tests are ignored: they need OpenSSL 3.");
  return { ignore: true };
})();

/** The key and the certificate of one host. */
export interface Issued {
  readonly certificate: string;
  readonly key: string;
}

export interface IssueOptions {
  readonly hosts?: readonly string[];
  /** For how many days the certificate is valid; with -1 it expired yesterday. */
  readonly days?: number;
  /** An extension that limits the use of the certificate, such as `extendedKeyUsage`. By default there is no limit. */
  readonly use?: string;
}

/** A certificate authority for one test. Its files are removed at the end. */
export class Authority implements AsyncDisposable {
  private constructor(readonly directory: string) {}

  static async create(name = "ring test CA"): Promise<Authority> {
    const authority = new Authority(await Deno.makeTempDir({ prefix: "ring-tls-" }));
    await authority.#openssl([...["req", "-x509", ...newKey, "-days", "30", "-subj", `/CN=${name}`], ...[
      "-keyout",
      "ca.key",
      "-out",
      "ca.pem",
    ]]);
    return authority;
  }

  /** The path of a file in the folder of this authority. */
  path(name: string): string {
    return `${this.directory}/${name}`;
  }

  /** The certificate of this authority. */
  get certificate(): string {
    return Deno.readTextFileSync(this.path("ca.pem"));
  }

  /** Creates a certificate and its key, also as the files `NAME.pem` and `NAME.key`. */
  async issue(name: string, { hosts = ["IP:127.0.0.1"], days = 30, use }: IssueOptions = {}): Promise<Issued> {
    await this.#openssl([
      ...["req", ...newKey, "-subj", `/CN=${name}`],
      ...["-addext", `subjectAltName=${hosts.join(",")}`, "-addext", "basicConstraints=CA:FALSE"],
      ...(use === undefined ? [] : ["-addext", use]),
      ...["-keyout", `${name}.key`, "-out", `${name}.csr`],
    ]);
    await this.#openssl([...["x509", "-req", "-in", `${name}.csr`, "-CA", "ca.pem", "-CAkey", "ca.key"], ...[
      "-copy_extensions",
      "copy",
      "-days",
      `${days}`,
      "-out",
      `${name}.pem`,
    ]]);
    await Deno.chmod(this.path(`${name}.key`), 0o600);
    const [certificate, key] = await Promise.all(
      [`${name}.pem`, `${name}.key`].map((file) => Deno.readTextFile(this.path(file))),
    );
    return { certificate: certificate ?? "", key: key ?? "" };
  }

  /** Creates credentials with a certificate from this authority. They also trust this authority. */
  async credentials(name: string, hosts?: readonly string[]): Promise<Credentials> {
    return new Credentials({
      ...await this.issue(name, hosts === undefined ? {} : { hosts }),
      authority: this.certificate,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Deno.remove(this.directory, { recursive: true });
  }

  async #openssl(args: readonly string[]): Promise<void> {
    const command = new Deno.Command("openssl", { args: [...args], cwd: this.directory, stderr: "piped" });
    const { success, stderr } = await command.output();
    if (!success) throw new Error(`openssl ${args.join(" ")}: ${new TextDecoder().decode(stderr)}`);
  }
}

/** Credentials without the usual checks, for example with an expired certificate. */
export function unchecked(texts: CredentialTexts): Credentials {
  return Object.assign(new Credentials({}), texts);
}

const newKey = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];

function hasOpenssl(): boolean {
  try {
    const { stdout } = new Deno.Command("openssl", { args: ["version"] }).outputSync();
    return /^OpenSSL ([3-9]|[1-9]\d)/.test(new TextDecoder().decode(stdout));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
