#include "base/mask_fields.h"

#include <ctype.h>
#include <string.h>

#define NAME_MAX_LEN 100

struct span {
	char *from, *to;
};

/* "NAME=", "NAME: " or "\"NAME\":", and what follows. */
struct field {
	struct span name;
	char *value;     /* at its quote, if it has one */
	char *line;      /* the start of its line */
	char sign;       /* '=', ':', or ' ' after an option */
	bool is_quoted;  /* the name */
	bool is_in_yaml; /* it begins its line, so its value ends with that */
	bool is_in_dump; /* "Value:x", which can have any character */
};

struct scan {
	char *end, *line;
	bool is_line_blank;  /* so far, apart from the marks of a list or diff */
	int hiding;          /* lines in which a field "value" is secret, including this one */
	struct field before; /* a "value" that is not masked, if it was the last field */
};

/* ---- names ---- */

static bool is_name_char(char c)
{
	return isalnum((unsigned char)c) || c == '_' || c == '-' || c == '.';
}

static struct span name_at(char *s)
{
	struct span name = { s, s };

	while (is_name_char(*name.to))
		name.to++;
	return name;
}

static size_t length(struct span s)
{
	return (size_t)(s.to - s.from);
}

static bool is(struct span s, const char *word)
{
	return length(s) == strlen(word) && !strncasecmp(s.from, word, length(s));
}

static bool ends_with(struct span s, const char *word)
{
	return length(s) >= strlen(word) && !memcmp(s.to - strlen(word), word, strlen(word));
}

static bool is_upper_case(struct span s)
{
	for (const char *c = s.from; c < s.to; c++)
		if (!isupper((unsigned char)*c) && !isdigit((unsigned char)*c) && *c != '_')
			return false;
	return length(s);
}

static bool ends_with_any(const char *text, const char *const *words)
{
	size_t len = strlen(text);

	for (; *words; words++)
		if (len >= strlen(*words) && !strcmp(text + len - strlen(*words), *words))
			return true;
	return false;
}

/* Writes the name in lower case, with '_' for all separators and without a number at its end. */
static void normalize(struct span name, char out[NAME_MAX_LEN + 1])
{
	if (length(name) > NAME_MAX_LEN)
		name.from = name.to - NAME_MAX_LEN;
	while (name.to > name.from && !isalpha((unsigned char)name.to[-1]))
		name.to--;
	for (const char *c = name.from; c < name.to; c++)
		*out++ = (char)(*c == '-' || *c == '.' ? '_' : tolower((unsigned char)*c));
	*out = '\0';
}

static bool is_secret(struct span name)
{
	/* clang-format off */
	static const char *const secret[] = {
		"password", "passwords", "passwd", "passphrase", "_pass", "_pwd", "_pw", "secret",
		"token", "credential", "credentials", "apikey", "api_key", "accesskey",
		"access_key", "secretkey", "secret_key", "privatekey", "private_key",
		"encryptionkey", "encryption_key", "accountkey", "account_key", "masterkey",
		"master_key", NULL
	};
	static const char *const about_one[] = {
		"file", "path", "dir", "name", "ttl", "url", "ref", "_id", "type", "length", "env",
		"authentication", NULL
	};
	/* clang-format on */
	char plain[NAME_MAX_LEN + 1];

	normalize(name, plain);
	if (ends_with_any(plain, secret) || ends_with(name, "Pwd") || ends_with(name, "_AUTH") ||
	    (length(name) > 4 && (ends_with(name, "Pass") || ends_with(name, "PASS"))))
		return true;
	if (ends_with_any(plain, about_one))
		return false;
	return strstr(plain, "passw") ||
	       (is_upper_case(name) &&
		(strstr(plain, "secret_") || strstr(plain, "token_") || strstr(plain, "_key")));
}

/* ---- values ---- */

/* Returns the length of a quote at s, with the backslashes that escape it, or 0. */
static size_t quote_at(const char *s)
{
	size_t n = 0;

	while (n < 7 && s[n] == '\\')
		n++;
	return s[n] == '"' || s[n] == '\'' ? n + 1 : 0;
}

static bool starts_with(const char *s, const char *word)
{
	return !strncmp(s, word, strlen(word));
}

static char *end_of_line(char *s, const char *end)
{
	while (s < end && *s != '\n' && *s != '\r')
		s++;
	return s;
}

static struct span in_quotes(char *quote, const char *end)
{
	size_t len = quote_at(quote);
	char *s = quote + len;

	for (; s < end && *s != '\n' && *s != '\r'; s++) {
		size_t found = quote_at(s);

		if (found == len && s[len - 1] == quote[len - 1] && s[len] != s[len - 1])
			break;
		if (found) /* a quote within the value; YAML and SQL double it */
			s += found - (found != len || s[len] != s[len - 1]);
	}
	return (struct span){ quote + len, s < end ? s : (char *)end };
}

/* Returns the end of a YAML block whose key is in that column. */
static char *end_of_block(char *s, const char *end, size_t column)
{
	for (s = end_of_line(s, end); s < end; s = end_of_line(s, end)) {
		char *next = s + strspn(s, "\r\n");

		if (strspn(next + (*next == '+' || *next == '-'), " ") + (*next != ' ') <= column)
			break;
		s = next;
	}
	return s;
}

/* Returns true if s has a comma that ends a value, as in ",Name:" and ",}". */
static bool is_next_field(char *s)
{
	return *s == ',' && (strchr("} ", s[1]) || strchr(":=", *name_at(s + 1).to ?: ' '));
}

static bool ends_dump(const char *s)
{
	return starts_with(s + (*s == ',' || *s == ' '), "ValueFrom:") ?
		       *s == ',' || *s == ' ' :
		       starts_with(s, ",}") || starts_with(s, ",XXX_");
}

/* The value can have several lines, and a log may have cut it off. */
static char *end_in_dump(char *s, const char *end)
{
	char *last;

	while (s < end && *s != '\n' && *s != '\r' && !ends_dump(s))
		s++;
	for (last = s; last < end && strchr("\r\n", *s) && !starts_with(last, "Value:"); last++)
		if (starts_with(last, ",ValueFrom:"))
			return last;
	return s;
}

static char *end_of_word(char *s, const char *end)
{
	while (s < end && !isspace((unsigned char)*s) && !is_next_field(s) &&
	       !(quote_at(s) && strchr(" ,]}\r\n", s[quote_at(s)])))
		s++;
	return s;
}

/* A shell's word continues after a quote, as in 'a'\''b'. */
static struct span quoted_value(char *quote, const char *end)
{
	struct span value = in_quotes(quote, end);
	char *next = value.to + quote_at(value.to);

	if (next > value.to && (isalnum((unsigned char)*next) || quote_at(next)) &&
	    end_of_word(next, end) > next)
		value.to = end_of_word(next, end);
	return value;
}

static struct span value_of(const struct field *f, const char *end)
{
	char *s = f->value;

	if (quote_at(s) && !f->is_in_dump)
		return quoted_value(s, end);
	if (f->is_in_yaml && (*s == '|' || *s == '>'))
		s = end_of_block(s, end, (size_t)(f->name.from - f->line));
	else if (f->is_in_yaml)
		s = end_of_line(s, end);
	else if (f->is_in_dump)
		s = end_in_dump(s, end);
	else
		s = end_of_word(s, end);
	return (struct span){ f->value, s };
}

/* Returns true if the value ends at s. */
static bool ends_value(const struct field *f, const char *s)
{
	if (quote_at(f->value))
		return quote_at(s);
	if (f->is_in_yaml)
		return strchr(",#\r\n", s[strspn(s, " ")]);
	return quote_at(s) || strchr(" \t,;>)]}\r\n", *s);
}

static bool is_structure(const struct field *f)
{
	char *s = f->value;

	if (f->sign != ':' || is(f->name, "value") ||
	    memmem(f->name.from, length(f->name), "assw", 4))
		return false;
	return *s == '{' || *s == '[' || starts_with(s, "(*") ||
	       (*s == '&' && *name_at(s + 1).to == '{');
}

/* Returns true for a switch, a structure or a path of the system. */
static bool is_harmless(const struct field *f)
{
	char *s = f->value + quote_at(f->value);
	struct span word = name_at(s + (*s == '*' || *s == '<' || *s == '&'));

	if (f->is_in_dump)
		return false;
	if (is(word, "true") || is(word, "false") || is(word, "nil") || is(word, "null"))
		return ends_value(f, word.to);
	return is_structure(f) || starts_with(s, "/etc/") || starts_with(s, "/var/") ||
	       starts_with(s, "/run/");
}

static char *cover(struct span s)
{
	for (char *c = s.from; c < s.to; c++)
		if (*c != '\n' && *c != '\r')
			*c = '*';
	return s.to;
}

/* ---- fields ---- */

/* Also passes the second character of "=>", ":=" and "==". An empty value can precede a secret. */
static char *after_sign(char *sign)
{
	char *s = sign + 1, *next;

	s += (*s == '=' || (*s == '>' && *sign == '=')) && (s[1] == ' ' || quote_at(s + 1));
	next = s + strspn(s, " \t");
	return *sign == '=' && *name_at(next).to == '=' && is_secret(name_at(next)) ? s : next;
}

/* Go writes ",Value:x" or " Value:x" as it is, but ", Value:\"x\"" with quotes. */
static bool begins_dump(const struct field *f)
{
	const char *s = f->name.from;

	if (!starts_with(s, "Value:"))
		return false;
	return (s > f->line && s[-1] == ',') || (f->name.to[1] != ' ' && !quote_at(f->name.to + 1));
}

/* Returns false if no value follows the name. */
static bool read_field(const struct scan *sc, struct span name, struct field *f)
{
	char *s = name.to + quote_at(name.to), *sign = s + strspn(s, " \t");

	*f = (struct field){ .name = name, .line = sc->line, .is_quoted = s > name.to };
	if (*sign == '=' || (*sign == ':' && (sign == s || f->is_quoted || sign[1] == '='))) {
		f->sign = *sign;
		f->is_in_dump = begins_dump(f);
		f->value = f->is_in_dump ? sign + 1 : after_sign(sign);
		f->is_in_yaml = f->sign == ':' && sc->is_line_blank && f->value > sign + 1;
		return true;
	}
	f->sign = ' ';
	f->value = s + strspn(s, f->is_quoted ? ", " : " ");
	return starts_with(name.from, "--") && f->value > s && f->value[quote_at(f->value)] != '-';
}

/* These words are also common in sentences, and Kubernetes logs a Secret as secret="SPACE/NAME". */
static bool has_secret(const struct field *f)
{
	bool is_prose = f->sign == ':' && !f->is_quoted && !f->is_in_yaml;

	if (is(f->name, "auth"))
		return !is_prose && quote_at(f->value);
	if (is(f->name, "secret") && f->sign == '=' && quote_at(f->value) &&
	    *name_at(f->value + quote_at(f->value)).to == '/')
		return false;
	if (is_prose && f->name.to[1] == ' ' && !is_upper_case(f->name) &&
	    (is(f->name, "secret") || ends_with(f->name, ".Secret") || is(f->name, "credentials") ||
	     is(f->name, "credential")))
		return false;
	if (is(f->name, "passwd") && f->name.from > f->line && f->name.from[-1] == '/')
		return false;
	return is_secret(f->name) && !is_harmless(f);
}

/* A workload can have a secret in any variable, so those in Go's dumps and in JSON all count. */
static void hear_name(struct scan *sc, const struct field *f)
{
	struct span name = name_at(f->value + quote_at(f->value));
	bool is_variable = is(f->name, "name") &&
			   (f->is_quoted ?
				    is_upper_case(name) :
				    starts_with(name.to, ",Value:") ||
					    starts_with(name.to, " Value:") ||
					    starts_with(name.to + quote_at(name.to), ", Value:"));

	sc->hiding = is_variable || is_secret(name) ? 2 : 0;
	if (!sc->hiding || !sc->before.value || sc->before.value > f->name.from)
		return;
	struct span value = value_of(&sc->before, f->name.from);

	if (value.to + strspn(value.to, ", \t\r\n\"'\\") == f->name.from)
		cover(value);
}

/* "{DB_PASSWORD x nil}" is Go's shortest form. Returns where to continue. */
static char *mask_unnamed(const struct scan *sc, struct span name)
{
	char *s = name.to;

	if (*s != ' ' || name.from == sc->line || name.from[-1] != '{' || !is_upper_case(name) ||
	    !is_secret(name))
		return s;
	while (*s && *s != '\n' && !starts_with(s, "nil}") && !starts_with(s, "<nil>}"))
		s++;
	return cover((struct span){ name.to + 1, s });
}

/* Returns where to continue. */
static char *mask_field(struct scan *sc, struct span name)
{
	struct field f;
	char *next = name.to;

	if (!read_field(sc, name, &f))
		return mask_unnamed(sc, name);
	if (is(name, "name") || is(name, "key")) {
		hear_name(sc, &f);
	} else if (is(name, "value") && !sc->hiding) {
		sc->before = f;
		return next;
	} else if (is(name, "value") ? !is_harmless(&f) : has_secret(&f)) {
		next = cover(value_of(&f, sc->end));
		sc->hiding = sc->hiding ? 2 : 0; /* a diff has the old value and the new one */
	}
	sc->before.value = NULL;
	return next;
}

static bool is_comment_or_empty(const char *line)
{
	return strchr("#\r\n", line[strspn(line, " \t+-")]);
}

void mask_fields(char *text)
{
	struct scan sc = { .end = text + strlen(text), .line = text, .is_line_blank = true };

	for (char *s = text; *s;) {
		if (*s == '\n') {
			sc.hiding -= sc.hiding > 0 && !is_comment_or_empty(sc.line);
			sc.line = ++s;
			sc.is_line_blank = true;
		} else if (*s == '\\' && (s[1] == 'n' || s[1] == 't') &&
			   isupper((unsigned char)s[2])) {
			s += 2; /* the letter is no part of the name */
			sc.is_line_blank = false;
		} else if (is_name_char(*s) && (*s != '-' || s[1] != ' ')) {
			s = mask_field(&sc, name_at(s));
			sc.is_line_blank = false;
		} else {
			sc.hiding = *s == '}' ? 0 : sc.hiding;
			sc.is_line_blank &= strchr(" \t+-", *s++) != NULL;
		}
	}
}
