/** The real programs that upload and move files in the benchmark of a slow line, with the settings of the manual. */

/** Where a program sends its requests. */
export interface Endpoint {
  readonly s3: string;
  /** Absent at MinIO. */
  readonly dav?: string;
  readonly accessKey: string;
  readonly secretKey: string;
}

/** A program, and the shell scripts that use it. The files to upload are in `files/`. */
export interface Client {
  /** Returns the path of the program; `undefined` if it is not installed. */
  readonly find: () => string | undefined;
  readonly needsDav?: true;
  /** Runs before the line is slowed down. */
  readonly prepare?: string;
  /** Uploads all files to the bucket `$TO`. `$PROGRAM` is the path of the program. */
  readonly upload: string;
  /** Moves `$FROM/0.bin` to `$TO/moved.bin`. */
  readonly move?: string;
  /** Fails unless the upload is intact. Only for a program that does not store the files as they are. */
  readonly verify?: string;
}

const aws = {
  upload: '"$PROGRAM" --endpoint-url $S3 s3 cp --recursive --only-show-errors files s3://$TO/',
  move: '"$PROGRAM" --endpoint-url $S3 s3 mv --only-show-errors s3://$FROM/0.bin s3://$TO/moved.bin',
};

/** davfs2 ends when its cache is uploaded. Its own `umount` would wait for ever, as nobody reaps that process here. */
function inDavfs(script: string): string {
  return `mkdir mnt cache
    printf '%s\\n' 'read_timeout 3600' 'delay_upload 0' 'cache_size 500' > davfs.conf
    chmod 600 davfs.conf && chgrp davfs2 cache && chmod 775 cache && mount --bind cache /var/cache/davfs2
    printf '%s\\n' $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY | "$PROGRAM" $DAV/ $PWD/mnt -o conf=$PWD/davfs.conf
    ${script}
    umount --internal-only mnt
    while pgrep -x mount.davfs --runstates D,R,S > /dev/null; do sleep 0.2; done`;
}

/** All programs, by their names in the table. */
export const clients: ReadonlyMap<string, Client> = new Map<string, Client>([
  ["aws1", { ...aws, find: () => findProgram("aws", "aws-cli/1") }],
  ["aws2", { ...aws, find: () => findProgram("aws", "aws-cli/2") }],
  ["rclone", {
    find: () => findProgram("rclone"),
    prepare: '"$PROGRAM" config create s3 s3 provider=Other endpoint=$S3 env_auth=true',
    upload: '"$PROGRAM" --timeout 1h copy files s3:$TO',
    move: '"$PROGRAM" --timeout 1h moveto s3:$FROM/0.bin s3:$TO/moved.bin',
  }],
  ["restic", {
    find: () => findProgram("restic"),
    prepare: '"$PROGRAM" -r s3:$S3/$TO init',
    upload: '"$PROGRAM" -r s3:$S3/$TO backup files',
    verify: '"$PROGRAM" -r s3:$S3/$TO check --read-data',
  }],
  ["mc", {
    find: () => findProgram("mc", "MinIO"),
    prepare: '"$PROGRAM" alias set s3 $S3 $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY --api s3v4',
    upload: '"$PROGRAM" cp --quiet --recursive files/ s3/$TO/',
    move: '"$PROGRAM" mv --quiet s3/$FROM/0.bin s3/$TO/moved.bin',
  }],
  ["davfs2", {
    find: () => findProgram("mount.davfs"),
    needsDav: true,
    upload: inDavfs("cp files/* mnt/$TO/"),
    move: inDavfs("mv mnt/$FROM/0.bin mnt/$TO/moved.bin"),
  }],
]);

/** The environment of the scripts. It keeps the programs from looking for credentials or updates elsewhere. */
export function environmentOf({ s3, dav = "", accessKey, secretKey }: Endpoint): Record<string, string> {
  return {
    S3: s3,
    DAV: dav,
    AWS_ACCESS_KEY_ID: accessKey,
    AWS_SECRET_ACCESS_KEY: secretKey,
    AWS_DEFAULT_REGION: "us-east-1",
    AWS_EC2_METADATA_DISABLED: "true",
    MC_UPDATE: "off",
    RESTIC_PASSWORD: "bench",
  };
}

/** Finds the first program of this name on the PATH whose `--version` contains a text. */
function findProgram(name: string, version = ""): string | undefined {
  const script = `for path in $(type -aP "$0"); do
    if [ -z "$1" ] || "$path" --version 2>&1 | grep -q "$1"; then echo "$path"; exit; fi
  done`;
  const { stdout } = new Deno.Command("bash", { args: ["-c", script, name, version] }).outputSync();
  return new TextDecoder().decode(stdout).trim() || undefined;
}
