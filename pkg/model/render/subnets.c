/* Finds subnets that cannot work on these machines. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/address.h"
#include "kubeadm/args.h"
#include "kubeadm/places.h"
#include "kubeadm/values.h"
#include "render/subnets.h"

#define SUBNETS_MAX 8

struct look {
	const struct kubeadm_config *config; /* or NULL */
	const struct site *site;
	struct err *err;
};

struct subnet {
	char *address;
	int prefix;
	const char *field;          /* as it is spelled where it stands */
	const struct yaml_node *at; /* NULL if it is not in the kubeadm file */
	bool is_for_pods;
};

static const char *whose(const struct look *l, const struct subnet *s)
{
	return s->at                                     ? "this" :
	       s->is_for_pods || l->site->service_subnet ? "the" :
							   "kubeadm's default";
}

static int refuse_subnet(const struct look *l, const struct subnet *s, const char *fmt, ...)
	PRINTF(3, 4);
static int refuse_subnet(const struct look *l, const struct subnet *s, const char *fmt, ...)
{
	auto_free char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = buf_vtext(fmt, ap);
	va_end(ap);
	if (s->at)
		return yaml_error(l->config->stream, s->at, l->err, "%s; choose an unused range",
				  text);
	return err_set(l->err, ERR_CONFIG, "%s; set %s in hactl.yaml to an unused range", text,
		       s->field);
}

/* Kubernetes' example for dual stack has the services in a /56 of pods. That works: no node gets
 * the part with the services. */
static bool overlap(const struct subnet *services, const struct subnet *pods)
{
	if (strchr(pods->address, ':') && pods->prefix < services->prefix)
		return false;
	return address_same_subnet(services->address, pods->address,
				   services->prefix < pods->prefix ? services->prefix :
								     pods->prefix);
}

static int check_subnet(const struct look *l, const struct subnet *s, const struct subnet *others,
			size_t n)
{
	const struct site *site = l->site;

	if (!address_same_subnet(s->address, s->address, s->prefix))
		return refuse_subnet(l, s, "this %s is not a list of subnets such as 10.244.0.0/16",
				     s->field);
	for (size_t i = 0; i < site->n; i++)
		if (address_same_subnet(site->nodes[i].address, s->address, s->prefix))
			return refuse_subnet(l, s, "the address of %s, %s, is in %s %s %s/%d",
					     site->nodes[i].name, site->nodes[i].address,
					     whose(l, s), s->field, s->address, s->prefix);
	for (size_t i = 0; i < 2; i++)
		if (site->vips[i] && address_same_subnet(site->vips[i], s->address, s->prefix))
			return refuse_subnet(l, s, "the VIP %s is in %s %s %s/%d", site->vips[i],
					     whose(l, s), s->field, s->address, s->prefix);
	for (size_t i = 0; i < n; i++)
		if (others[i].is_for_pods != s->is_for_pods && overlap(&others[i], s))
			return refuse_subnet(l, s, "%s and %s overlap", others[i].field, s->field);
	return 0;
}

/* Adds one subnet, or one of each IP family, separated by a comma. */
static size_t add_subnets(const struct kubeadm_place *p, bool is_for_pods, struct subnet *out,
			  size_t n)
{
	for (const char *one = p->text; one && *one && n < SUBNETS_MAX;
	     one += strcspn(one, ","), one += *one == ',') {
		size_t len = strcspn(one, ",/");
		bool ends = one[len] == '/' && one[len + 1] &&
			    strspn(one + len + 1, "0123456789") == strcspn(one + len + 1, ",");

		out[n] = (struct subnet){ strndup(one, len), ends ? atoi(one + len + 1) : -1,
					  p->field, p->at, is_for_pods };
		if (!out[n++].address)
			abort();
	}
	return n;
}

/* The API server does not start if its own address is of another family than the first service
 * subnet. */
static int check_family(const struct look *l, const struct subnet *services)
{
	const char *own = l->site->nodes[0].address;

	if (!address_same(own, own) || !strchr(own, ':') == !strchr(services->address, ':'))
		return 0;
	return refuse_subnet(l, services,
			     "%s has the address %s, but the first subnet of %s %s is "
			     "%s/%d, and the API server needs the same IP family for both",
			     l->site->nodes[0].name, own, whose(l, services), services->field,
			     services->address, services->prefix);
}

static bool allocates(const struct look *l)
{
	return !args_is_off(kubeadm_in_effect(l->config, KUBEADM_ALLOCATES).text ?: "");
}

/* The controller manager does not start with an option for other IP families. */
static int check_masks(const struct look *l, const char *pods)
{
	const struct kubeadm_place any = kubeadm_in_effect(l->config, KUBEADM_MASK),
				   four = kubeadm_in_effect(l->config, KUBEADM_MASK_4),
				   six = kubeadm_in_effect(l->config, KUBEADM_MASK_6);
	bool is_dual = strchr(pods, ',');
	const struct kubeadm_place *odd = is_dual ? &any : strchr(pods, ':') ? &four : &six;

	if (odd->at)
		return yaml_error(l->config->stream, odd->at, l->err,
				  "the controller manager does not start with '%s' for the pods' "
				  "subnet %.200s; use %s",
				  odd->name, pods,
				  is_dual ? "node-cidr-mask-size-ipv4 and -ipv6" :
					    "node-cidr-mask-size");
	if (any.at && (four.at || six.at))
		return yaml_error(l->config->stream, any.at, l->err,
				  "the controller manager does not start with both '%s' and '%s'; "
				  "remove one",
				  any.name, four.name ?: six.name);
	return 0;
}

/* The controller manager gives each node a part of the pods' subnet. */
static int check_room(const struct look *l, const struct subnet *pods, bool dual)
{
	bool ipv6 = strchr(pods->address, ':');
	struct kubeadm_place mask = kubeadm_in_effect(l->config,
						      ipv6 ? KUBEADM_MASK_6 : KUBEADM_MASK_4);

	mask = mask.at || dual ? mask : kubeadm_in_effect(l->config, KUBEADM_MASK);
	const char *name = mask.name     ?:
				   !dual ? "node-cidr-mask-size" :
			   ipv6          ? "node-cidr-mask-size-ipv6" :
					   "node-cidr-mask-size-ipv4";
	int prefix = mask.at ? atoi(mask.text) : ipv6 ? 64 : 24, bits = prefix - pods->prefix;
	size_t room = bits < 0 ? 0 : bits > 16 ? SIZE_MAX : (size_t)1 << bits;
	auto_free char *text = NULL;

	if (room >= l->site->n)
		return 0;
	text = buf_text(
		"each node gets a /%d of %s/%d, which is enough for %zu node%s, not for %zu; use a "
		"larger %s, or set %s in controllerManager.extraArgs, or "
		"'allocate-node-cidrs: \"false\"' if your network add-on has its own ranges",
		prefix, pods->address, pods->prefix, room, room == 1 ? "" : "s", l->site->n,
		pods->field, name);
	return l->config && pods->at ? yaml_error(l->config->stream, pods->at, l->err, "%s", text) :
				       err_set(l->err, ERR_CONFIG, "%s", text);
}

/* kubeadm_validate() checks the same in kubeadm's field. */
static int check_size(const struct look *l, const struct subnet *services)
{
	int bits = strchr(services->address, ':') ? 128 : 32;
	int least = bits - KUBEADM_SERVICE_BITS_MAX, most = bits - KUBEADM_HOST_BITS_MIN;

	if (kubeadm_read_field(l->config, KUBEADM_SERVICE_SUBNET).at ||
	    (services->prefix >= least && services->prefix <= most))
		return 0;
	if (services->at)
		return yaml_error(l->config->stream, services->at, l->err,
				  "kubeadm refuses a /%d for Services; use a /%d to /%d",
				  services->prefix, least, most);
	return err_set(l->err, ERR_CONFIG,
		       "kubeadm refuses a /%d for Services; set serviceSubnet in hactl.yaml to a "
		       "/%d to /%d",
		       services->prefix, least, most);
}

/* A copy counts only if neither file has another value. */
static struct kubeadm_place find(const struct look *l, enum kubeadm_setting s, const char *field,
				 const char *ours)
{
	const struct kubeadm_place p = kubeadm_read_any(l->config, s);

	if (p.at && !(p.is_copy && ours))
		return p;
	return (struct kubeadm_place){ .text = ours, .field = field };
}

/* Without kubeadm's field, nodes get subnets only on request. */
static bool gives_subnets(const struct look *l)
{
	struct kubeadm_facts f;

	kubeadm_facts(l->config, &f);
	return (f.pod_subnet || l->site->pod_subnet) && allocates(l);
}

static int check_plugin(const struct look *l)
{
	if (!l->site->plugin || allocates(l))
		return 0;
	return yaml_error(l->config->stream, kubeadm_in_effect(l->config, KUBEADM_ALLOCATES).at,
			  l->err, "%s needs a subnet for each node; remove 'allocate-node-cidrs'",
			  l->site->plugin);
}

int subnets_check(const struct kubeadm_config *c, const struct site *site, struct err *err)
{
	const struct look look = { c, site, err }, *l = &look;
	struct kubeadm_facts f;

	kubeadm_facts(c, &f);
	const struct kubeadm_place pods = find(l, KUBEADM_POD_SUBNET, "podSubnet",
					       site->pod_subnet),
				   services = find(l, KUBEADM_SERVICE_SUBNET, "serviceSubnet",
						   site->service_subnet ?: f.service_subnet);
	struct subnet subnets[SUBNETS_MAX];
	size_t n = add_subnets(&pods, true, subnets, add_subnets(&services, false, subnets, 0));
	bool is_split = gives_subnets(l);
	int rc = 0;

	for (size_t i = 0; i < n && rc == 0; i++)
		rc = check_subnet(l, &subnets[i], subnets, i);
	for (size_t i = 0; i < n && rc == 0; i++)
		if (!subnets[i].is_for_pods)
			rc = check_size(l, &subnets[i]);
		else if (is_split)
			rc = check_room(l, &subnets[i], strchr(pods.text, ','));
	if (rc == 0 && n && site->n)
		rc = check_family(l, &subnets[0]);
	if (rc == 0)
		rc = is_split ? check_masks(l, pods.text) : check_plugin(l);
	while (n)
		free(subnets[--n].address);
	return rc;
}
