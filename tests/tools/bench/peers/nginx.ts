/** nginx with files of a directory: one worker, defaults otherwise. */
import { join } from "node:path";
import type { Machine } from "../../../e2e/ring_process.ts";
import { freePort } from "../../../support/free_port.ts";
import { PeerProcess } from "./peer_process.ts";

/** Paths of a TLS certificate and its private key. */
export interface NginxTls {
  readonly certificate: string;
  readonly key: string;
}

/** Serves the files in `root`, and returns the URL and the process, which the caller has to dispose of. */
export async function startNginx(
  machine: Machine,
  root: string,
  tls?: NginxTls,
): Promise<{ readonly url: string; readonly process: PeerProcess }> {
  const port = freePort(machine.ip);
  const prefix = machine.path(`nginx-${port}`);
  await Deno.mkdir(prefix);
  const text = configuration({ address: `${machine.ip}:${port}`, root, tls });
  await Deno.writeTextFile(join(prefix, "nginx.conf"), text);
  const args = ["-p", prefix, "-e", "stderr", "-c", "nginx.conf"];
  const options = { cwd: prefix, args, ip: machine.ip, port };
  const process = await PeerProcess.listening("nginx", options);
  return { url: `${tls === undefined ? "http" : "https"}://${machine.ip}:${port}/`, process };
}

/**
 * The configuration of nginx. It runs in the foreground, and without a separate worker process, so that its CPU time
 * can be read. Connections stay open for any number of requests: by default nginx closes them after a thousand, a
 * cost that the other servers do not have. Before version 1.23.4, it offers TLS 1.3 only if it is told to.
 */
function configuration({ address, root, tls }: { address: string; root: string; tls: NginxTls | undefined }): string {
  const encryption = tls === undefined
    ? ""
    : `ssl_protocols TLSv1.3; ssl_certificate ${tls.certificate}; ssl_certificate_key ${tls.key};`;
  return `
daemon off;
master_process off;
worker_processes 1;
pid nginx.pid;
events { worker_connections 1024; }
http {
  access_log off;
  sendfile on;
  keepalive_requests 1000000000;
  server {
    listen ${address}${tls === undefined ? "" : " ssl"};
    ${encryption}
    root ${root};
  }
}
`;
}
