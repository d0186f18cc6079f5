/**
 * Stands in for the kubelets, the storage and the DNS of one Kubernetes namespace. It runs each pod as the API server describes
 * it, under runc, and at an address that no pod has had before.
 */
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Container, type Network } from "./containers.ts";
import { API, type ControlPlane } from "./control-plane.ts";

const TICK_MS = 500;
/** Helm keeps each revision in a large Secret, which no pod uses. */
const WITHOUT_HELM = "labelSelector=owner!=helm";

export interface Image {
  readonly rootfs: string;
  readonly config: { readonly Entrypoint: readonly string[]; readonly Env: readonly string[] };
}

interface Endpoint {
  readonly service: string;
  readonly address: string;
  readonly hostname?: string;
  readonly port: number;
}

class Deleted extends Error {}

export class PodRunner implements AsyncDisposable {
  /** The names of pods that must not start for now, as if their image were still being pulled. */
  readonly held = new Set<string>();
  /** Containers that have ended by themselves, liveness probes that would have ended one, and failures of this class. */
  readonly troubles: string[] = [];
  /** The images of other versions, by their tags. */
  readonly images = new Map<string, Image>();
  /** The newest container of each name, as in `qdfs-datanode-0/datanode`. */
  readonly containers = new Map<string, Container>();
  readonly #all: [string, Container][] = [];
  readonly #directory: string;
  readonly #network: Network;
  readonly #plane: ControlPlane;
  readonly #image: Image;
  readonly #namespace: string;
  readonly #base: string;
  readonly #tasks = new Map<string, Promise<void>>();
  readonly #loop: Promise<void>;
  #seen = { pods: [], secrets: [], configmaps: [], persistentvolumeclaims: [] };
  #hostsUsed = 0;
  #names = "";
  #isOver = false;

  constructor(directory: string, network: Network, plane: ControlPlane, image: Image, namespace: string) {
    this.#directory = directory;
    this.#network = network;
    this.#plane = plane;
    this.#image = image;
    this.#namespace = namespace;
    this.#base = `/api/v1/namespaces/${namespace}`;
    writeFileSync(join(directory, "resolv.conf"), "nameserver 127.0.0.1\n");
    this.#loop = this.#watch();
  }

  /** All that containers have written. */
  logs(charsMax = Number.POSITIVE_INFINITY): string {
    return this.#all
      .map(([name, { process }]) => `--- ${name}\n${(process.stdout + process.stderr).slice(-charsMax)}`)
      .join("\n");
  }

  /** Where the files of a claim are. */
  volumeOf(claim: string): string {
    return join(this.#directory, this.#find("persistentvolumeclaims", claim).spec.volumeName);
  }

  /** The addresses to which a Service sends, with the names of their pods. */
  async endpointsOf(service: string): Promise<Endpoint[]> {
    return (await this.#endpoints()).filter((endpoint) => endpoint.service === service);
  }

  async #endpoints(): Promise<Endpoint[]> {
    const slices = await this.#plane.list(`/apis/discovery.k8s.io/v1/namespaces/${this.#namespace}/endpointslices`);
    return slices.flatMap(({ metadata, endpoints, ports }) => {
      const service = metadata.labels["kubernetes.io/service-name"];
      return (endpoints ?? [])
        .filter(({ conditions }) => conditions.ready)
        .map(({ addresses, hostname }) => ({ service, address: addresses[0], hostname, port: ports[0].port }));
    });
  }

  #find(kind: string, name: string) {
    return this.#seen[kind].find(({ metadata }) => metadata.name === name);
  }

  async #watch(): Promise<void> {
    for (; !this.#isOver; await Bun.sleep(TICK_MS)) {
      // Pods come first, so that what a pod finds is no older than the pod.
      const seen = { ...this.#seen };
      for (const kind of Object.keys(seen)) seen[kind] = await this.#plane.list(`${this.#base}/${kind}?${WITHOUT_HELM}`);
      this.#seen = seen;
      await this.#provideVolumes();
      await this.#publishNames();
      for (const pod of seen.pods)
        if (pod.spec.nodeName && !this.#tasks.has(pod.metadata.uid)) this.#tasks.set(pod.metadata.uid, this.#runPod(pod));
    }
  }

  async #provideVolumes(): Promise<void> {
    for (const { metadata, spec } of this.#seen.persistentvolumeclaims) {
      const path = join(this.#directory, metadata.uid);
      if (existsSync(path)) continue;
      mkdirSync(join(path, "lost+found"), { recursive: true });
      const claimRef = { name: metadata.name, namespace: this.#namespace, uid: metadata.uid };
      await this.#plane.call("POST", "/api/v1/persistentvolumes", {
        metadata: { name: metadata.uid },
        spec: { capacity: spec.resources.requests, accessModes: spec.accessModes, hostPath: { path }, claimRef },
      });
    }
  }

  async #publishNames(): Promise<void> {
    let names = "127.0.0.1 localhost\n";
    for (const { service, address, hostname } of await this.#endpoints())
      if (hostname) names += `${address} ${hostname}.${service}.${this.#namespace}.svc.cluster.local\n`;
    if (names !== this.#names) writeFileSync(join(this.#directory, "hosts"), names);
    this.#names = names;
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it follows the whole life of a pod
  async #runPod(pod): Promise<void> {
    const { name, uid } = pod.metadata;
    const path = `${this.#base}/pods/${name}`;
    const started: [object, Container][] = [];
    const host = ++this.#hostsUsed;
    let refresh = () => {};
    let isFinished = false;
    const isDeleted = () => {
      const now = this.#find("pods", name)?.metadata;
      return this.#isOver || now?.uid !== uid || now.deletionTimestamp !== undefined;
    };
    const tick = async () => {
      await Bun.sleep(TICK_MS);
      if (isDeleted()) throw new Deleted();
      refresh();
    };
    const report = (status: object) => this.#plane.call("PATCH", `${path}/status`, { status });
    try {
      while (this.held.has(name)) await tick();
      const ip = `10.0.0.${host}`;
      await report({ podIP: ip, podIPs: [{ ip }] });
      const volumes = await this.#mount(pod);
      refresh = volumes.refresh;
      const start = async (spec) => {
        while (this.#envOf(pod, spec) === undefined) await tick();
        const container = this.#start(pod, spec, host, volumes.paths);
        started.push([spec, container]);
        const state: { exit?: number } = {};
        void container.process.ended.then((exit) => (state.exit = exit));
        return state;
      };
      for (const spec of pod.spec.initContainers ?? []) {
        const state = await start(spec);
        while (state.exit === undefined) await tick();
        if (state.exit !== 0) throw new Error(`${spec.name} has ended with ${state.exit}`);
      }
      const running = [];
      for (const spec of pod.spec.containers) running.push({ spec, state: await start(spec), prober: new Prober(spec, ip) });
      for (let wasReady: boolean | undefined; ; await tick()) {
        for (const { spec, state, prober } of running) {
          if (state.exit !== undefined && pod.spec.restartPolicy === "Never") {
            await report({ phase: state.exit === 0 ? "Succeeded" : "Failed" });
            isFinished = true;
            while (state.exit === 0) await tick();
          }
          if (state.exit !== undefined) throw new Error(`${spec.name} has ended with ${state.exit}`);
          await prober.probe(this.#network, this.containers.get(`${name}/${spec.name}`));
        }
        const isReady = running.every(({ prober }) => prober.isReady);
        const ready = { type: "Ready", status: isReady ? "True" : "False", lastTransitionTime: new Date().toISOString() };
        if (isReady !== wasReady) await report({ phase: "Running", conditions: [ready] });
        wasReady = isReady;
      }
    } catch (error) {
      if (!(error instanceof Deleted)) this.troubles.push(`${name}: ${error}`);
      while (!isDeleted()) await Bun.sleep(TICK_MS);
      await Promise.all(started.map(([spec, container]) => this.#stop(pod, spec, container)));
      await this.#network.run(`ip link set to${host} down`); // the address of a pod that is gone refuses nothing: it is silent
      const now = { gracePeriodSeconds: 0, preconditions: { uid } };
      // The API server removes a finished pod by itself, without a grace period.
      if (!this.#isOver && !isFinished) await this.#plane.call("DELETE", path, now);
    }
  }

  async #stop(pod, spec, container: Container): Promise<void> {
    if (this.#isOver) return await container[Symbol.asyncDispose]();
    const kill = setTimeout(() => {
      this.troubles.push(`${pod.metadata.name}: ${spec.name} has ignored SIGTERM`);
      void container.stop("KILL");
    }, pod.spec.terminationGracePeriodSeconds * 1_000);
    if (spec.lifecycle?.preStop) await container.exec(spec.lifecycle.preStop.exec.command).ended;
    await container.stop();
    clearTimeout(kill);
  }

  /** The directories of a pod's volumes. `refresh` renews those of Secrets and ConfigMaps. */
  async #mount({ metadata, spec }) {
    const paths: Record<string, string> = {};
    const sources = new Map<string, () => Record<string, string>>();
    for (const { name, persistentVolumeClaim, secret, configMap, projected } of spec.volumes ?? []) {
      const path = persistentVolumeClaim
        ? this.volumeOf(persistentVolumeClaim.claimName)
        : join(this.#directory, metadata.uid, name);
      paths[name] = path;
      mkdirSync(path, { recursive: true });
      chownSync(path, 0, spec.securityContext.fsGroup);
      chmodSync(path, secret || configMap || projected ? 0o755 : 0o775);
      if (secret) sources.set(path, () => decoded(this.#find("secrets", secret.secretName)));
      if (configMap) sources.set(path, () => this.#find("configmaps", configMap.name)?.data ?? {});
      if (projected) {
        const { status } = await this.#plane.call("POST", `${this.#base}/serviceaccounts/${spec.serviceAccountName}/token`, {});
        const own = { token: status.token, namespace: this.#namespace };
        sources.set(path, () => ({ ...own, ...this.#find("configmaps", "kube-root-ca.crt")?.data }));
      }
    }
    const written = new Map<string, string>();
    const refresh = () => {
      for (const [path, source] of sources) {
        const files = source();
        if (written.get(path) === JSON.stringify(files)) continue;
        written.set(path, JSON.stringify(files));
        for (const name of readdirSync(path)) if (!(name in files)) rmSync(join(path, name));
        for (const [name, text] of Object.entries(files)) {
          writeFileSync(`${path}.new`, text);
          renameSync(`${path}.new`, join(path, name));
        }
      }
    };
    refresh();
    return { paths, refresh };
  }

  /** Undefined: an entry of a Secret is missing, so the container cannot start yet. */
  #envOf(pod, spec): string[] | undefined {
    const env = { KUBERNETES_SERVICE_HOST: API.host, KUBERNETES_SERVICE_PORT: API.port };
    for (const { name, value = "", valueFrom: { fieldRef, secretKeyRef } = {} } of spec.env) {
      if (fieldRef) env[name] = fieldRef.fieldPath.split(".").reduce((object, key) => object[key], pod);
      else if (secretKeyRef) env[name] = decoded(this.#find("secrets", secretKeyRef.name))[secretKeyRef.key];
      else env[name] = value.replaceAll(/\$\((\w+)\)/g, (whole, other) => env[other] ?? whole);
      if (env[name] === undefined) return undefined;
    }
    return Object.entries(env).map(([name, value]) => `${name}=${value}`);
  }

  #start(pod, spec, host: number, paths: Record<string, string>): Container {
    const { rootfs, config } = this.images.get(spec.image.split(":").at(-1)) ?? this.#image;
    const { runAsUser, runAsGroup } = pod.spec.securityContext;
    const mounts = (spec.volumeMounts ?? []).map(({ mountPath, name }) => [mountPath, paths[name]]);
    const container = new Container(this.#directory, {
      rootfs,
      network: this.#network.pathOf(host),
      args: [...(spec.command ?? config.Entrypoint), ...(spec.args ?? [])],
      env: [...config.Env, ...(this.#envOf(pod, spec) ?? [])],
      user: `${runAsUser}:${runAsGroup}`,
      volumes: {
        ...Object.fromEntries(mounts),
        "/etc/hosts": join(this.#directory, "hosts"),
        "/etc/resolv.conf": join(this.#directory, "resolv.conf"),
      },
      isReadOnly: spec.securityContext.readOnlyRootFilesystem,
      isConfined: !spec.securityContext.allowPrivilegeEscalation,
    });
    const name = `${pod.metadata.name}/${spec.name}`;
    this.containers.set(name, container);
    this.#all.push([name, container]);
    return container;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await Promise.all([this.#loop, ...this.#tasks.values()]);
  }
}

/** The entries of a Secret, as text. */
export function decoded(secret): Record<string, string> {
  return Object.fromEntries(Object.entries(secret?.data ?? {}).map(([key, value]) => [key, atob(String(value))]));
}

/** The three probes of a container. */
class Prober {
  isReady: boolean;
  hasStarted = false;
  readonly #spec;
  readonly #ip: string;
  readonly #state = new Map<string, { dueMs: number; failures: number; successes: number }>();

  constructor(spec, ip: string) {
    this.#spec = spec;
    this.#ip = ip;
    this.isReady = spec.readinessProbe === undefined;
  }

  async #get(network: Network, { httpGet, timeoutSeconds }): Promise<boolean> {
    const { containerPort } = this.#spec.ports.find(({ name }) => name === httpGet.port);
    const url = `${httpGet.scheme}://${this.#ip}:${containerPort}${httpGet.path}`;
    return (await network.run(`curl -skf --noproxy '*' -m ${timeoutSeconds} -o /dev/null ${url} || echo failed`)) === "";
  }

  /** Runs those that are due, and throws if a kubelet would now end the container. */
  async probe(network: Network, container: Container): Promise<void> {
    for (const kind of this.hasStarted ? ["readinessProbe", "livenessProbe"] : ["startupProbe"]) {
      const { dueMs, failures, successes } = this.#state.get(kind) ?? { dueMs: 0, failures: 0, successes: 0 };
      if (this.#spec[kind] === undefined || Date.now() < dueMs) continue;
      const { exec, periodSeconds, failureThreshold, successThreshold } = this.#spec[kind];
      const isGood = exec ? (await container.exec(exec.command).ended) === 0 : await this.#get(network, this.#spec[kind]);
      const counts = isGood ? { failures: 0, successes: successes + 1 } : { failures: failures + 1, successes: 0 };
      this.#state.set(kind, { dueMs: Date.now() + periodSeconds * 1_000, ...counts });
      const hasFailed = counts.failures >= failureThreshold;
      if (kind === "readinessProbe") this.isReady = counts.successes >= successThreshold || (this.isReady && !hasFailed);
      else if (hasFailed) throw new Error(`the ${kind} of ${this.#spec.name} has failed`);
      else if (isGood) this.hasStarted = true;
    }
  }
}
