/**
 * Real stores on a loopback address: Garage, SeaweedFS and MinIO. Each has the bucket `films`, and sends no telemetry.
 * The programs `garage`, `weed` and `minio` have to be on the PATH.
 */
import { randomBytes, randomInt } from "node:crypto";
import { eventually } from "../../support/eventually.ts";
import { s3Client } from "../../features/s3/s3_client.ts";

/** A store that runs, with the key of its bucket. */
export interface RunningStore extends AsyncDisposable {
  readonly port: number;
  readonly accessKey: string;
  readonly secretKey: string;
}

/** The settings of one start. The store may use the ports from `port` to `port + 3`. */
interface Settings extends Omit<RunningStore, typeof Symbol.asyncDispose> {
  readonly folder: string;
}

/** How to start a store. */
interface Recipe {
  readonly program: string;
  /** Writes the configuration, and returns the arguments of the server. */
  configure(settings: Settings): string[];
  /** Creates the bucket. It is repeated until it returns true. */
  prepare(settings: Settings): Promise<boolean>;
}

const ip = "127.0.0.1";

const startMsMax = 120_000;

const recipes = {
  Garage: {
    program: "garage",
    configure({ folder, port }) {
      Deno.writeTextFileSync(
        `${folder}/garage.toml`,
        `metadata_dir = "${folder}/meta"\ndata_dir = "${folder}/data"\nreplication_factor = 1\n` +
          `rpc_bind_addr = "${ip}:${port + 1}"\nrpc_public_addr = "${ip}:${port + 1}"\n` +
          `rpc_secret = "${randomBytes(32).toString("hex")}"\n` +
          `[s3_api]\ns3_region = "us-east-1"\napi_bind_addr = "${ip}:${port}"\n`,
      );
      return ["-c", "garage.toml", "server"];
    },
    async prepare({ folder, accessKey, secretKey }) {
      const garage = (line: string) =>
        new Deno.Command("garage", { cwd: folder, args: ["-c", "garage.toml", ...line.split(" ")] }).output();
      const id = new TextDecoder().decode((await garage("node id -q")).stdout).slice(0, 16);
      if (!(await garage(`layout assign -z here -c 1G ${id}`)).success) return false;
      await garage("layout apply --version 1");
      await garage(`key import --yes ${accessKey} ${secretKey}`);
      await garage("bucket create films");
      return (await garage(`bucket allow --read --write films --key ${accessKey}`)).success;
    },
  },
  SeaweedFS: {
    program: "weed",
    configure({ folder, port, accessKey, secretKey }) {
      const identity = { name: "a", credentials: [{ accessKey, secretKey }], actions: ["Admin"] };
      Deno.writeTextFileSync(`${folder}/s3.json`, JSON.stringify({ identities: [identity] }));
      return [
        ...["server", `-dir=${folder}`, `-ip=${ip}`, `-ip.bind=${ip}`, "-master.telemetry=false"],
        ...["-master.peers=none", `-master.port=${port + 1}`, "-master.volumeSizeLimitMB=64"],
        ...["-volume.max=20", `-volume.port=${port + 2}`, "-filer", `-filer.port=${port + 3}`],
        ...[`-filer.localSocket=${folder}/filer.sock`, `-s3.localSocket=${folder}/s3.sock`],
        ...["-s3", `-s3.port=${port}`, "-s3.config=s3.json", "-s3.port.iceberg=0"],
      ];
    },
    prepare: createBucket,
  },
  MinIO: {
    program: "minio",
    configure: (
      { folder, port },
    ) => [...["server", "--address", `${ip}:${port}`, "--console-address", `${ip}:${port + 1}`], `${folder}/data`],
    prepare: createBucket,
  },
} satisfies Record<string, Recipe>;

export type StoreName = keyof typeof recipes;

export const storeNames: readonly StoreName[] = ["Garage", "SeaweedFS", "MinIO"];

/** Whether the program of a store is on the PATH. */
export function isInstalled(name: StoreName): boolean {
  const args = ["-c", `command -v ${recipes[name].program}`];
  return new Deno.Command("sh", { args }).outputSync().success;
}

/** Starts a store, and waits until it accepts objects. */
export async function startRealStore(name: StoreName): Promise<RunningStore> {
  const { program, configure, prepare }: Recipe = recipes[name];
  const folder = Deno.makeTempDirSync({ prefix: "ring-store-" });
  // SeaweedFS also uses each port plus 10,000. All of them are below the ports that the system assigns.
  const port = 4 * randomInt(4500, 5500);
  const accessKey = `GK${randomBytes(12).toString("hex")}`;
  const secretKey = randomBytes(32).toString("hex");
  const settings = { folder, port, accessKey, secretKey };
  const child = new Deno.Command(program, {
    args: configure(settings),
    cwd: folder,
    stdin: "null",
    stdout: "null",
    stderr: "null",
    env: {
      HOME: folder,
      TMPDIR: folder,
      MINIO_ROOT_USER: accessKey,
      MINIO_ROOT_PASSWORD: secretKey,
      MINIO_BROWSER: "off",
      MINIO_UPDATE: "off",
      MINIO_CALLHOME_ENABLE: "off",
    },
  }).spawn();
  const stop = async () => {
    child.kill("SIGKILL");
    await child.status;
    Deno.removeSync(folder, { recursive: true });
  };
  try {
    await eventually(() => prepare(settings), { withinMs: startMsMax, what: name });
  } catch (error) {
    await stop();
    throw error;
  }
  return { port, accessKey, secretKey, [Symbol.asyncDispose]: stop };
}

async function createBucket({ port, accessKey, secretKey }: Settings): Promise<boolean> {
  const s3 = s3Client(port, { accessKey, secretKey });
  try {
    await s3({ method: "PUT", target: "/films" });
    const { status } = await s3({ method: "PUT", target: "/films/ready", body: "1" });
    return status === 200 && (await s3({ method: "DELETE", target: "/films/ready" })).status < 300;
  } catch (error) {
    if (error instanceof Deno.errors.ConnectionRefused) return false;
    throw error;
  }
}
