/** Kubernetes' own API server, controllers and scheduler, at the switch of a Network. Needs root. */
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";
import type { Network } from "./containers.ts";
import { bash, eventually, RunningProcess } from "./shell.ts";

export const API = { host: "10.0.0.254", port: 6443 };
const CONTROLLERS = `statefulset deployment replicaset disruption endpointslice serviceaccount root-ca-cert-publisher garbagecollector
  persistentvolume-binder pvc-protection job`;

export class ControlPlane implements AsyncDisposable {
  readonly #directory: string;
  readonly #enter: readonly string[];
  readonly #env: Record<string, string>;
  readonly #servers: RunningProcess[] = [];

  /** `tools`: the directory with etcd, helm and the programs of Kubernetes. */
  constructor(directory: string, network: Network, tools: string) {
    this.#directory = directory;
    this.#enter = ["nsenter", `--net=${network.pathOf(0)}`];
    this.#env = { PATH: `${tools}:/usr/sbin:/usr/bin`, HOME: directory, KUBECONFIG: join(directory, "kubeconfig") };
  }

  async start(): Promise<void> {
    const cwd = this.#directory;
    const serve = (line: string) =>
      this.#servers.push(new RunningProcess([...this.#enter, ...line.split(/\s+/)], { cwd, env: this.#env }));
    const token = randomUUID();
    const certificate = `-newkey rsa:2048 -nodes -subj /CN=api -addext subjectAltName=IP:${API.host} -keyout key -out cert`;
    run([...this.#enter, ...bash(`ip link set lo up; openssl req -x509 ${certificate}`)], cwd);
    writeFileSync(join(cwd, "tokens"), `${token},admin,admin,system:masters\n`);
    const config = {
      clusters: [{ name: "own", cluster: { server: `https://${API.host}:${API.port}`, "certificate-authority": "cert" } }],
      users: [{ name: "own", user: { token } }],
      contexts: [{ name: "own", context: { cluster: "own", user: "own" } }],
      "current-context": "own",
    };
    writeFileSync(join(cwd, "kubeconfig"), JSON.stringify(config), { mode: 0o600 });

    serve("etcd --data-dir etcd --unsafe-no-fsync --log-level error");
    serve(`kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address ${API.host} --secure-port ${API.port}
      --tls-cert-file cert --tls-private-key-file key --token-auth-file tokens --authorization-mode RBAC
      --service-account-issuer https://${API.host}:${API.port}
      --service-account-key-file cert --service-account-signing-key-file key
      --service-cluster-ip-range 10.96.0.0/24 --disable-admission-plugins TaintNodesByCondition`);
    serve("kubectl proxy --unix-socket api");
    // The API server answers before it is healthy, and the controller manager exits if it has to wait long for that.
    await eventually(() => this.run("kubectl get --raw /healthz"));
    const common = "--kubeconfig kubeconfig --leader-elect=false --secure-port 0";
    serve(`kube-controller-manager ${common} --root-ca-file cert --controllers ${CONTROLLERS.split(/\s+/)}`);
    // The scheduler can miss that a claim has been bound (issue 73216 of Kubernetes). By default, it looks again after 5 minutes.
    serve(`kube-scheduler ${common} --pod-max-in-unschedulable-pods-duration 10s`);
    // A controller creates this account. If a server ends instead, its output is the error.
    const working = eventually(() => this.call("GET", "/api/v1/namespaces/default/serviceaccounts/default"));
    await Promise.race([working, ...this.#servers.map((server) => server.ok())]);
  }

  /** Throws unless the answer is a success. */
  async call(method: string, path: string, body?: object) {
    const response = await fetch(`http://localhost${path}`, {
      unix: join(this.#directory, "api"),
      method,
      headers: { "Content-Type": method === "PATCH" ? "application/merge-patch+json" : "application/json" },
      body: body && JSON.stringify(body),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return JSON.parse(text);
  }

  async list(path: string) {
    return (await this.call("GET", path)).items;
  }

  /** Runs commands such as helm and kubectl as the administrator, at the top of the repository. */
  async run(commands: string): Promise<string> {
    return await new RunningProcess([...this.#enter, ...bash(commands)], { cwd: ROOT, env: this.#env }).ok();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const server of this.#servers.reverse()) await server.stop();
  }
}
